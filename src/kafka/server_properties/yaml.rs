//! Recognizes the YAML of Compose and Kubernetes, and says how to get a file of variables from it. Only their own tools
//! can resolve its anchors, placeholders and included files.

use std::path::Path;

use super::readers::without_byte_order_mark;
use crate::kafka::client_properties::java_properties::latin1;
use crate::text::shell::quote;

/// Compose prints `$` as `$$`, and reads the escapes of JSON between double quotes. So each value keeps its meaning.
const FROM_COMPOSE: &str = concat!(
    r##"config --format json | jq -r '.services["SERVICE"] // error("unknown service") | "##,
    r##""# kraft-check image: \(.image)", "# kraft-check reader: compose", "##,
    r##"(.environment | to_entries[] | select(.value) | "\(.key)=\(.value | @json)")'"##,
);

const FROM_POD: &str = "kubectl get pod POD -o jsonpath='# kraft-check image: {.spec.containers[0].image}'; echo; \
    echo '# kraft-check reader: docker'; kubectl exec POD -- printenv | grep -E '^(KAFKA_|CLUSTER_ID=)'";

/// The error ends with the command that converts the file.
pub(super) fn refuse(path: &Path, bytes: &[u8]) -> Result<(), String> {
    let text = latin1(without_byte_order_mark(bytes));
    if has_key(&text, &["apiVersion", "containers"]) {
        return Err(format!(
            "this is YAML for Kubernetes. Pass the variables of one POD instead, which this command writes: \
             (umask 077; ({FROM_POD}) > POD.env)"
        ));
    }
    if has_key(&text, &["services", "include"]) || has_key(&text, &["image"]) && has_key(&text, &["environment"]) {
        return Err(format!(
            "this is a Compose file. Pass the variables of one SERVICE instead, which this command writes: \
             (umask 077; docker compose -f {} {FROM_COMPOSE} > SERVICE.env)",
            quote(&path.display().to_string())
        ));
    }
    Ok(())
}

fn has_key(text: &str, keys: &[&str]) -> bool {
    let mut pairs = text.lines().filter_map(|line| line.split_once(':'));
    pairs.any(|(key, _)| keys.contains(&key.trim().trim_matches(['"', '\''])))
}
