//! Static files, compiled in. Pages name them with a digest of their content, so that browsers may keep them for ever.

use std::sync::LazyLock;

use axum::extract::Path;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::{HeaderValue, Uri};
use axum::response::{IntoResponse, Response};

use crate::draw::sha256;
use crate::problem::{Problem, no_route};

struct Asset {
    name: &'static str,
    kind: &'static str,
    text: &'static str,
}

const ASSETS: [Asset; 5] = [
    Asset { name: "views.css", kind: "text/css; charset=utf-8", text: include_str!("assets/views.css") },
    Asset { name: "inter-license.txt", kind: "text/plain; charset=utf-8", text: include_str!("assets/inter-license.txt") },
    Asset { name: "console.css", kind: "text/css; charset=utf-8", text: include_str!("assets/console.css") },
    Asset { name: "console.js", kind: "text/javascript; charset=utf-8", text: include_str!("assets/console.js") },
    Asset { name: "icon.svg", kind: "image/svg+xml", text: include_str!("assets/icon.svg") },
];

/// The Latin subset of the Inter typeface. The stylesheet names it without a digest, so another version needs another name.
const FONT: &[u8] = include_bytes!("assets/inter.woff2");

/// Enough of the digest to tell versions apart.
const DIGEST_LENGTH: usize = 12;

static DIGEST: LazyLock<String> = LazyLock::new(|| {
    let all: String = ASSETS.iter().map(|asset| asset.text).collect();
    sha256(&all)[..DIGEST_LENGTH].to_owned()
});

/// Where a page finds an asset.
pub fn url(name: &str) -> String {
    format!("/assets/{name}?{}", *DIGEST)
}

pub async fn serve(Path(name): Path<String>, uri: Uri) -> Result<Response, Problem> {
    if name == "inter.woff2" {
        return Ok(([(CONTENT_TYPE, "font/woff2"), (CACHE_CONTROL, "public, max-age=31536000, immutable")], FONT).into_response());
    }
    let Some(asset) = ASSETS.iter().find(|asset| asset.name == name) else { return Err(no_route(uri).await) };
    let mut response = asset.text.into_response();
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(asset.kind));
    // Asked for by another digest, as while processes of two versions run, it must not be kept under that name.
    let lasting = uri.query() == Some(DIGEST.as_str());
    headers.insert(CACHE_CONTROL, HeaderValue::from_static(if lasting { "public, max-age=31536000, immutable" } else { "no-cache" }));
    Ok(response)
}
