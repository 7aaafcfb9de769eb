//! Reads the binary files of Java and MIT Kerberos, with numbers in network byte order.

pub(crate) struct Reader<'a>(pub(crate) &'a [u8]);

impl<'a> Reader<'a> {
    pub(crate) fn take(&mut self, length: usize) -> Option<&'a [u8]> {
        let (bytes, rest) = self.0.split_at_checked(length)?;
        self.0 = rest;
        Some(bytes)
    }

    /// `size` is at most 4 bytes.
    pub(crate) fn number(&mut self, size: usize) -> Option<u32> {
        Some(
            self.take(size)?
                .iter()
                .fold(0, |number, byte| number << 8 | u32::from(*byte)),
        )
    }

    /// Reads a length of `size` bytes, and then that many bytes.
    pub(crate) fn data(&mut self, size: usize) -> Option<&'a [u8]> {
        let length = usize::try_from(self.number(size)?).ok()?;
        self.take(length)
    }
}
