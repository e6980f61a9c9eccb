//! Image names as container runtimes store them. Pure.

/// The limit of the OCI distribution specification.
const MAX_TAG: usize = 128;
const MAX_NAME: usize = 255;

/// Adds the default registry and tag: `shop` is `docker.io/library/shop:latest`.
pub(super) fn normalize(text: &str) -> Result<String, String> {
    let (name, tag) = text.rsplit_once(':').filter(|(_, tag)| !tag.contains('/')).unwrap_or((text, "latest"));
    let is_registry = |first: &str| first == "localhost" || first.contains(['.', ':']) || first.bytes().any(|byte| byte.is_ascii_uppercase());
    let (registry, path) = name.split_once('/').filter(|(first, _)| is_registry(first)).unwrap_or(("docker.io", name));
    let registry = if registry == "index.docker.io" { "docker.io" } else { registry };
    let is_valid = name.len() <= MAX_NAME
        && consists_of(registry, ".-:[]")
        && !registry.starts_with(['.', '-', ':'])
        && path.split('/').all(is_component)
        && consists_of(tag, "_.-")
        && tag.len() <= MAX_TAG
        && !tag.starts_with(['.', '-']);
    if !is_valid {
        return Err(format!("{text:?} is not an image name; use lower case and a tag, as in shop:1 or example.com/team/shop:1.2"));
    }
    let library = if registry == "docker.io" && !path.contains('/') { "library/" } else { "" };
    Ok(format!("{registry}/{library}{path}:{tag}"))
}

fn consists_of(text: &str, others: &str) -> bool {
    !text.is_empty() && text.chars().all(|c| c.is_ascii_alphanumeric() || others.contains(c))
}

/// Lower-case letters and digits, joined by one period, one or two underscores, or hyphens.
fn is_component(part: &str) -> bool {
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_separator = |between: &str| matches!(between, "." | "_" | "__") || between.bytes().all(|byte| byte == b'-');
    part.starts_with(is_plain) && part.ends_with(is_plain) && part.split(is_plain).all(is_separator)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn short_names_get_the_default_registry_and_tag() {
        for (short, full) in [
            ("shop", "docker.io/library/shop:latest"),
            ("team/my--shop_2:V1.0", "docker.io/team/my--shop_2:V1.0"),
            ("index.docker.io/shop:1", "docker.io/library/shop:1"),
            ("localhost/shop", "localhost/shop:latest"),
            ("localhost:5000/a/b:1", "localhost:5000/a/b:1"),
            ("[::1]:5000/shop", "[::1]:5000/shop:latest"),
        ] {
            assert_eq!(normalize(short).as_deref(), Ok(full));
            assert_eq!(normalize(full).as_deref(), Ok(full));
        }
        for invalid in ["", "Shop:1", "shop:", "-shop", "a//b", "a..b", "shop:1 ", "shop@sha256:00", "-x.y/shop", "shöp"] {
            assert!(normalize(invalid).is_err(), "{invalid}");
        }
    }
}
