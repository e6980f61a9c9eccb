//! Rewords API and TLS errors in terms of the command line.

use wheelhouse_base::ClusterId;
use wheelhouse_base::phrases::{OVERLAP, missing_name};
use wheelhouse_kinds::fleet::cluster::unattended::PROTECTED_AND_EXPIRING;
use wheelhouse_meta::field::FieldErrorKind;
use wheelhouse_meta::validation::without_regex;
use wheelhouse_tenant_types::{FieldProblem, Problem};

/// Fields of the tenant API, and the flags that set them.
const FLAGS: &[(&str, &str)] = &[
    // `cluster add-pod-cidr` sets it without a flag.
    ("additionalPodCIDRs", "pod range"),
    ("at", "--at"),
    ("autoscaling", "--autoscaling"),
    ("clusters", "--cluster"),
    ("description", "--description"),
    ("desired", "--desired"),
    ("diskGiB", "--disk"),
    ("drainTimeoutSeconds", "--drain-timeout"),
    ("email", "--email"),
    ("from", "--from"),
    ("group", "--group"),
    ("image", "--image"),
    ("instanceTypes", "--instance-types"),
    ("joinDeadlineSeconds", "--join-deadline"),
    ("labels", "--labels"),
    ("lost", "--lost"),
    ("max", "--max"),
    ("maxCredentialDays", "--max-credential-days"),
    ("maxUnavailable", "--max-unavailable"),
    ("min", "--min"),
    ("network.dns", "--dns"),
    ("network.podCIDR", "--pod-cidr"),
    ("network.serviceCIDR", "--service-cidr"),
    ("provider", "--provider"),
    ("replicas", "--replicas"),
    ("role", "--role"),
    ("scaleDownDelaySeconds", "--scale-down-delay"),
    ("spot", "--spot"),
    ("subnets", "--subnets"),
    ("taints", "--taints"),
    ("to", "--to"),
    ("ttlSeconds", "--ttl"),
    ("user", "--user"),
    ("version", "--version"),
];

/// The message of a refused request, with flags in place of API fields.
pub fn refusal(problem: Problem) -> String {
    if problem.errors.is_empty() {
        let missing = missing_name("cluster", &problem.detail);
        return match missing.filter(|name| *name != ClusterId::SYSTEM && name.parse::<ClusterId>().is_ok()) {
            Some(_) => format!("{}\n  pass the cluster's name, not its ID; see `wheelhouse cluster list`", problem.detail),
            None => problem.detail,
        };
    }
    problem.errors.iter().map(field_error).collect::<Vec<_>>().join("; ")
}

fn field_error(error: &FieldProblem) -> String {
    let root = error.field.split(['.', '[']).next().unwrap_or_default();
    let subject = FLAGS.iter().find(|(field, _)| *field == root || *field == error.field).map_or(error.field.as_str(), |(_, flag)| flag);
    let note = match root {
        "desired" => " (--min and --max set the range)",
        "network" if error.message.contains(OVERLAP) => " (both have defaults; change --pod-cidr or --service-cidr)",
        _ if error.field == "instanceTypes" && FieldErrorKind::Required.strip(&error.message).is_some() => {
            " (for the provider ec2; --provider selects another)"
        }
        // This limit has its unit.
        _ if error.message.ends_with("the maximum of this key") => "",
        _ if error.message.ends_with(PROTECTED_AND_EXPIRING) => " (`--ttl none` or `cluster extend NAME --ttl none` removes a time to live)",
        _ if root.ends_with("Seconds") => " (in seconds)",
        _ => "",
    };
    match without_regex(&error.message) {
        Some(rule) => format!("{subject}: {rule}"),
        None => format!("{subject}: {}{note}", error.message),
    }
}

/// What to do about a connection that failed for `reason`.
pub fn connection_hint(reason: &str) -> &'static str {
    if reason.contains("CaUsedAsEndEntity") {
        "the server presents a CA certificate; create its certificate with `openssl req -x509 -addext basicConstraints=CA:FALSE …`"
    } else if reason.contains("UnrecognisedName") {
        "this may be the clusters' endpoint; --endpoint takes the tenant API, whose default port is 7443"
    } else if reason.contains("invalid peer certificate") {
        "check that --ca is the CA of this service, and that --endpoint uses a name in its certificate"
    } else {
        "is the service running? `wheelhouse up` starts one on this machine; --endpoint selects another"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn field_errors_name_flags_and_omit_regular_expressions() {
        let errors = [("instanceTypes[0]", "Required value"), ("name", "must be a label (e.g. 'a', regex used for validation is '[a-z]+')")];
        let errors = errors.map(|(field, message)| FieldProblem { field: field.into(), message: message.into() }).to_vec();
        assert_eq!(refusal(Problem { errors, ..Problem::default() }), "--instance-types: Required value; name: must be a label (e.g. 'a')");
    }

    #[test]
    fn overlapping_ranges_are_named_as_on_the_command_line() {
        let worded = |field: &str, message: &str| field_error(&FieldProblem { field: field.into(), message: message.into() });
        assert_eq!(worded("additionalPodCIDRs[0]", "must not overlap"), "pod range: must not overlap");
        assert_eq!(
            worded("network.serviceCIDR", "must not overlap podCIDR"),
            "--service-cidr: must not overlap podCIDR (both have defaults; change --pod-cidr or --service-cidr)"
        );
    }

    #[test]
    fn an_id_in_place_of_a_name_gets_a_hint() {
        let has_hint = |name: &str| refusal(Problem { detail: format!("cluster {name:?} not found"), ..Problem::default() }).contains("not its ID");
        assert_eq!(["c-abcdefgh23", "c-1", "system"].map(has_hint), [true, false, false]);
    }
}
