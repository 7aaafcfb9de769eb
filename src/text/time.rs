//! Durations and points in time. A day has 24 hours, and all times are in UTC.

use std::time::Duration;

use jiff::{Span, SpanRelativeTo, SpanRound, Timestamp, Unit};

/// Parses `500ms`, `1h 30m` or `14days`. Months and years have no fixed length, so they are refused.
pub(crate) fn parse_duration(text: &str) -> Option<Duration> {
    // In `1,440m`, the library would read a decimal comma.
    if text.contains(',') {
        return None;
    }
    let span: Span = text.trim().parse().ok()?;
    let duration = span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
    duration.try_into().ok()
}

/// Such as `9m 12s` or `3d`, which [`parse_duration`] reads again.
pub(crate) fn exact_duration(duration: Duration) -> String {
    let in_days = SpanRound::new().largest(Unit::Day).days_are_24_hours();
    let span = Span::try_from(duration).and_then(|span| span.round(in_days));
    span.map_or_else(|_| "thousands of years".to_owned(), |span| format!("{span:#}"))
}

/// Its `Display` follows RFC 3339, which ends with the year 9999. Only manipulated input is later.
pub(crate) fn instant(since_1970: Duration) -> Timestamp {
    Timestamp::UNIX_EPOCH.checked_add(since_1970).unwrap_or(Timestamp::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_read_as_people_write_them() {
        let minutes = [
            ("120000ms", 2),
            ("120s", 2),
            ("2m", 2),
            ("2min", 2),
            (" 2 minutes ", 2),
            ("1.5h", 90),
            ("1h30m", 90),
            ("1h 30m", 90),
            ("72h", 3 * 1440),
            ("3d", 3 * 1440),
            ("14days", 14 * 1440),
            ("2w", 14 * 1440),
        ];
        for (text, minutes) in minutes {
            assert_eq!(parse_duration(text), Some(Duration::from_mins(minutes)), "{text}");
        }
    }

    /// `1M` and `1,440m` must never become a soak period of about a minute.
    #[test]
    fn ambiguous_and_negative_durations_are_refused() {
        for text in ["", "h", "1M", "1,440m", "1month", "1y", "-5m", "5m ago", "5parsecs"] {
            assert_eq!(parse_duration(text), None, "{text}");
        }
    }

    #[test]
    fn printed_durations_are_read_again() {
        for (milliseconds, text) in [
            (0, "0s"),
            (1_200, "1s 200ms"),
            (552_000, "9m 12s"),
            (93_600_000, "1d 2h"),
        ] {
            let duration = Duration::from_millis(milliseconds);
            assert_eq!(exact_duration(duration), text);
            assert_eq!(parse_duration(&text.replace(' ', "")), Some(duration));
        }
    }

    #[test]
    fn largest_values_are_printed() {
        assert_eq!(exact_duration(Duration::MAX), "thousands of years");
        assert!(instant(Duration::MAX).to_string().starts_with("9999-"));
    }
}
