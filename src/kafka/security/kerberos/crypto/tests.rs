use super::*;

fn bytes(hex: &str) -> Vec<u8> {
    let digit = |c: char| {
        c.to_digit(16)
            .and_then(|digit| u8::try_from(digit).ok())
            .expect("a digit")
    };
    let digits: Vec<u8> = hex.chars().map(digit).collect();
    digits.chunks(2).map(|pair| pair[0] << 4 | pair[1]).collect()
}

/// RFC 8009, appendix A.
#[test]
fn derives_keys_with_sha2() {
    for (kind, base, checksum, encryption, integrity) in [
        (
            19,
            "3705D96080C17728A0E800EAB6E0D23C",
            "B31A018A48F54776F403E9A396325DC3",
            "9B197DD1E8C5609D6E67C3E37C62C72E",
            "9FDA0E56AB2D85E1569A688696C26A6C",
        ),
        (
            20,
            "6D404D37FAF79F9DF0D33568D320669800EB4836472EA8A026D16B7182460C52",
            "EF5718BE86CC84963D8BBB5031E9F5C4BA41F28FAF69E73D",
            "56AB22BEE63D82D7BC5227F6773F8EA7A5EB1C825160C38312980C442E5C7E49",
            "69B16514E3CD8E56B82010D5C73012B622C4D00FFC23ED1F",
        ),
    ] {
        let key = Key::new(kind, &bytes(base)).expect("a key");
        let derived = [CHECKSUM, ENCRYPTION, INTEGRITY].map(|purpose| key.derive(2, purpose));
        assert_eq!(derived, [checksum, encryption, integrity].map(bytes));
    }
}

/// RFC 3962, appendix B.
#[test]
fn steals_ciphertext() {
    let cipher = Cipher::new(&bytes("636869636b656e207465726979616b69"));
    let text = b"I would like the General Gau's Chicken, please, and wonton soup.";
    for (length, sealed) in [
        (17, "c6353568f2bf8cb4d8a580362da7ff7f97"),
        (31, "fc00783e0efdb2c1d445d4c8eff7ed2297687268d6ecccc0c07b25e25ecfe5"),
        (32, "39312523a78662d5be7fcbcc98ebf5a897687268d6ecccc0c07b25e25ecfe584"),
    ] {
        let text = text.get(..length).expect("enough text");
        assert_eq!(cipher.encrypt(text), bytes(sealed));
        assert_eq!(cipher.decrypt(&bytes(sealed)).as_deref(), Some(text));
    }
}

#[test]
fn opens_only_what_its_key_sealed() {
    for kind in EncryptionType::ALL {
        let key = Key::random(kind).expect("a key");
        for length in 0..50 {
            let text = vec![7; length];
            let mut sealed = key.encrypt(3, &text).expect("a text");
            assert_eq!(key.decrypt(3, &sealed), Some(text));
            assert_eq!(key.decrypt(4, &sealed), None);
            sealed[length / 2] ^= 1;
            assert_eq!(key.decrypt(3, &sealed), None);
            assert_eq!(key.decrypt(3, &sealed[..length.min(20)]), None);
        }
    }
}
