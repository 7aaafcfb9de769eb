//! Fills in templates in a single pass, so that a value is never taken for a placeholder.

/// What happens to the parts of a template in square brackets. They only make sense for a particular cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Details {
    Keep,
    Omit,
}

/// For each `{name}`, `write` gets the name and the text so far, and appends the value.
pub(crate) fn fill(template: &str, details: Details, mut write: impl FnMut(&str, &mut String)) -> String {
    let mut text = String::with_capacity(template.len() + 16);
    let mut rest = template;
    while let Some(position) = rest.find(['{', '[', ']']) {
        let (before, marked) = rest.split_at(position);
        let (mark, after) = marked.split_at(1);
        text.push_str(before);
        rest = match mark {
            "{" => {
                let (name, after) = after.split_once('}').unwrap_or((after, ""));
                write(name, &mut text);
                after
            }
            "[" if details == Details::Omit => after.split_once(']').map_or("", |(_, after)| after),
            _ => after,
        };
    }
    text + rest
}

/// Whether the template has this placeholder.
pub(crate) fn uses(template: &str, placeholder: &str) -> bool {
    let mut is_used = false;
    fill(template, Details::Keep, |name, _| is_used |= name == placeholder);
    is_used
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_stay_text() {
        let filled = |details| fill("topics[: {value}]{more}", details, |_, text| text.push_str("[{more}]"));
        assert_eq!(filled(Details::Keep), "topics: [{more}][{more}]");
        assert_eq!(filled(Details::Omit), "topics[{more}]");
    }
}
