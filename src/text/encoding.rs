//! Decodes text files as people save them: with a byte-order mark, or by mistake in UTF-16.

/// Notepad and PowerShell 5 write this mark at the start of UTF-8 files.
pub(crate) const BYTE_ORDER_MARK: &[u8] = "\u{feff}".as_bytes();

/// Returns the text of a UTF-8 file.
/// The error says what the file is instead, and what to do.
pub fn decode(bytes: &[u8]) -> Result<&str, String> {
    let bytes = without_mark(bytes)?;
    std::str::from_utf8(bytes).map_err(|error| {
        let before = bytes.get(..error.valid_up_to()).unwrap_or_default();
        let line = before.split(|byte| *byte == b'\n').count();
        format!("line {line} isn't UTF-8. Save the file as UTF-8")
    })
}

/// Returns the bytes after the byte-order mark. UTF-16 and compressed files are an error.
pub(crate) fn without_mark(bytes: &[u8]) -> Result<&[u8], &'static str> {
    match bytes {
        [0xff, 0xfe, ..] | [0xfe, 0xff, ..] | [1..=255, 0, 1..=255, 0, ..] | [0, 1..=255, 0, 1..=255, ..] => {
            Err("the file is UTF-16. Save it as UTF-8")
        }
        [0x1f, 0x8b, ..] => Err("the file is compressed. Unpack it with gunzip"),
        _ => Ok(bytes.strip_prefix(BYTE_ORDER_MARK).unwrap_or(bytes)),
    }
}
