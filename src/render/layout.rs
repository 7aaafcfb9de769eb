//! What several reports share: counted nouns, and aligned columns.

pub(crate) fn counted(count: usize, noun: &str) -> String {
    format!("{count} {noun}{}", if count == 1 { "" } else { "s" })
}

/// Pads each cell to the width of its column.
pub(crate) fn aligned<const N: usize>(rows: &[[String; N]]) -> Vec<[String; N]> {
    let width = |column: usize| rows.iter().filter_map(|row| row.get(column)).map(|cell| cell.chars().count()).max();
    let widths: [usize; N] = std::array::from_fn(|column| width(column).unwrap_or(0));
    let pad = |row: &[String; N]| {
        let mut row = row.clone();
        row.iter_mut().zip(widths).for_each(|(cell, width)| *cell = format!("{cell:width$}"));
        row
    };
    rows.iter().map(pad).collect()
}
