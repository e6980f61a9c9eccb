//! Which part of the kubelet a path names, and which of a node's subresources it counts as. Pure; paths and subresources are upstream's.

use http::Method;

/// A container, or a whole pod where the path names none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Named {
    pub namespace: String,
    pub pod: String,
    /// When the path names it too.
    pub uid: Option<String>,
    pub container: String,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Route {
    Healthz,
    Pods,
    RunningPods,
    Configz,
    Summary,
    Metrics(Page),
    Logs(Named),
    /// A path below the log directory, percent-encoded.
    NodeLogs(String),
    Exec(Named),
    Attach(Named),
    PortForward(Named),
    Run(Named),
    Checkpoint(Named),
    /// The loaded images, or the upload with this ID.
    Images(Option<String>),
}

/// Pages of metrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Page {
    Kubelet,
    Resource,
    Cadvisor,
    Probes,
    Slis,
}

/// Why a path leads nowhere.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lost {
    NotFound,
    MethodNotAllowed,
    /// A path that names a pod or container names it incompletely.
    Missing(&'static str),
}

impl Route {
    pub fn of(method: &Method, path: &str) -> Result<Self, Lost> {
        let parts: Vec<&str> = path.trim_matches('/').split('/').collect();
        let route = match parts[..] {
            ["healthz"] | ["healthz", "ping" | "log" | "syncloop"] => Self::Healthz,
            ["pods"] => Self::Pods,
            ["runningpods"] => Self::RunningPods,
            ["configz"] => Self::Configz,
            ["stats", "summary"] => Self::Summary,
            ["metrics"] => Self::Metrics(Page::Kubelet),
            ["metrics", "resource"] => Self::Metrics(Page::Resource),
            ["metrics", "cadvisor"] => Self::Metrics(Page::Cadvisor),
            ["metrics", "probes"] => Self::Metrics(Page::Probes),
            ["metrics", "slis"] => Self::Metrics(Page::Slis),
            ["containerLogs", namespace, pod, container] => Self::Logs(named(namespace, pod, None, container)?),
            ["checkpoint", namespace, pod, container] => Self::Checkpoint(named(namespace, pod, None, container)?),
            ["images"] => Self::Images(None),
            ["images", "uploads", id] => Self::Images(Some(id.to_owned())),
            ["logs", ref rest @ ..] => Self::NodeLogs(rest.join("/")),
            ["exec", ref rest @ ..] => Self::Exec(container(rest)?),
            ["attach", ref rest @ ..] => Self::Attach(container(rest)?),
            ["run", ref rest @ ..] => Self::Run(container(rest)?),
            ["portForward", namespace, pod] => Self::PortForward(whole(namespace, pod, None)?),
            ["portForward", namespace, pod, uid] => Self::PortForward(whole(namespace, pod, Some(uid))?),
            _ => return Err(Lost::NotFound),
        };
        // A WebSocket begins with GET, SPDY with POST.
        let allowed: &[Method] = match route {
            Self::Exec(_) | Self::Attach(_) | Self::PortForward(_) => &[Method::GET, Method::POST],
            Self::Run(_) | Self::Checkpoint(_) => &[Method::POST],
            Self::Images(None) => &[Method::GET, Method::DELETE],
            Self::Images(Some(_)) => &[Method::PUT, Method::POST],
            _ => &[Method::GET],
        };
        if allowed.contains(method) { Ok(route) } else { Err(Lost::MethodNotAllowed) }
    }

    /// The path as metrics count it: without names.
    pub fn label(&self) -> &'static str {
        match self {
            Self::Healthz => "healthz",
            Self::Pods => "pods",
            Self::RunningPods => "runningpods",
            Self::Configz => "configz",
            Self::Summary => "stats/summary",
            Self::Metrics(Page::Kubelet) => "metrics",
            Self::Metrics(Page::Resource) => "metrics/resource",
            Self::Metrics(Page::Cadvisor) => "metrics/cadvisor",
            Self::Metrics(Page::Probes) => "metrics/probes",
            Self::Metrics(Page::Slis) => "metrics/slis",
            Self::Logs(_) => "containerLogs",
            Self::NodeLogs(_) => "logs",
            Self::Exec(_) => "exec",
            Self::Attach(_) => "attach",
            Self::PortForward(_) => "portForward",
            Self::Run(_) => "run",
            Self::Checkpoint(_) => "checkpoint",
            Self::Images(_) => "images",
        }
    }
}

/// `{namespace}/{pod}/{container}`, or with the uid before the container.
fn container(parts: &[&str]) -> Result<Named, Lost> {
    match *parts {
        [namespace, pod, container] => named(namespace, pod, None, container),
        [namespace, pod, uid, container] => named(namespace, pod, Some(uid), container),
        _ => Err(Lost::NotFound),
    }
}

fn named(namespace: &str, pod: &str, uid: Option<&str>, container: &str) -> Result<Named, Lost> {
    if container.is_empty() {
        return Err(Lost::Missing("Missing container name."));
    }
    Ok(Named { container: container.to_owned(), ..whole(namespace, pod, uid)? })
}

fn whole(namespace: &str, pod: &str, uid: Option<&str>) -> Result<Named, Lost> {
    if namespace.is_empty() {
        return Err(Lost::Missing("Missing podNamespace."));
    }
    if pod.is_empty() {
        return Err(Lost::Missing("Missing podID."));
    }
    Ok(Named { namespace: namespace.to_owned(), pod: pod.to_owned(), uid: uid.map(str::to_owned), container: String::new() })
}

/// What a request is authorized as: a verb on a subresource of the node. The first subresource that is allowed suffices; the finer ones are KEP-2862's.
pub fn subresources(path: &str) -> Vec<&'static str> {
    let below = |prefix: &str| path.strip_prefix(prefix).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'));
    let mut found = Vec::new();
    for (prefix, subresource) in [("/pods", "pods"), ("/runningpods", "pods"), ("/healthz", "healthz"), ("/configz", "configz")] {
        if below(prefix) {
            found.push(subresource);
        }
    }
    let coarse = [("/stats", "stats"), ("/metrics", "metrics"), ("/logs", "log"), ("/checkpoint", "checkpoint")];
    found.push(coarse.into_iter().find(|(prefix, _)| below(prefix)).map_or("proxy", |(_, subresource)| subresource));
    found
}

/// The API's verb for a method.
pub fn verb(method: &Method) -> &'static str {
    match method.as_str() {
        "POST" => "create",
        "GET" => "get",
        "PUT" => "update",
        "PATCH" => "patch",
        "DELETE" => "delete",
        _ => "",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_lead_to_their_parts() {
        let named = |uid: Option<&str>, container: &str| Named {
            namespace: "ns".into(),
            pod: "p".into(),
            uid: uid.map(str::to_owned),
            container: container.into(),
        };
        let get = |path: &str| Route::of(&Method::GET, path);
        assert_eq!(get("/containerLogs/ns/p/c"), Ok(Route::Logs(named(None, "c"))));
        assert_eq!(get("/exec/ns/p/u/c"), Ok(Route::Exec(named(Some("u"), "c"))));
        assert_eq!(Route::of(&Method::POST, "/portForward/ns/p"), Ok(Route::PortForward(named(None, ""))));
        assert_eq!(get("/runningpods/"), Ok(Route::RunningPods));
        assert_eq!(Route::of(&Method::POST, "/checkpoint/ns/p/c"), Ok(Route::Checkpoint(named(None, "c"))));
        assert_eq!(get("/run/ns/p/c"), Err(Lost::MethodNotAllowed));
        assert_eq!(get("/containerLogs/ns//c"), Err(Lost::Missing("Missing podID.")));
        for nowhere in ["/", "/exec/ns/p", "/checkpoint/ns/p", "/metrics/other"] {
            assert_eq!(get(nowhere), Err(Lost::NotFound), "{nowhere}");
        }
    }

    #[test]
    fn the_finer_right_is_asked_for_first() {
        assert_eq!(subresources("/pods"), ["pods", "proxy"]);
        assert_eq!(subresources("/runningpods/"), ["pods", "proxy"]);
        assert_eq!(subresources("/healthz/ping"), ["healthz", "proxy"]);
        assert_eq!(subresources("/configz"), ["configz", "proxy"]);
        assert_eq!(subresources("/stats/summary"), ["stats"]);
        assert_eq!(subresources("/metrics/resource"), ["metrics"]);
        assert_eq!(subresources("/logs/syslog"), ["log"]);
        for path in ["/exec/a/b/c", "/containerLogs/a/b/c", "/podsx", "/", "/images/uploads/a"] {
            assert_eq!(subresources(path), ["proxy"], "{path}");
        }
    }
}
