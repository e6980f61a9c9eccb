//! Rules that depend on `spec.os`, and the Windows security options.

use k8s_openapi::api::core::v1::{PodSpec, WindowsSecurityContextOptions};
use wheelhouse_meta::validation as names;

use super::visit_containers;
use crate::prelude::*;

const MAX_CREDENTIAL_SPEC_KIB: usize = 64;

pub fn is_windows(spec: &PodSpec) -> bool {
    spec.os.as_ref().is_some_and(|os| os.name == "windows")
}

/// `path` is that of the spec.
pub fn validate(spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    match spec.os.as_ref().map(|os| os.name.as_str()) {
        None => {}
        Some("") => errors.push(FieldError::required(&path.child("os.name"), "")),
        Some("linux") => linux(spec, path, errors),
        Some("windows") => windows(spec, path, errors),
        Some(other) => errors.push(FieldError::not_supported(&path.child("os"), other, &["linux", "windows"])),
    }
}

fn linux(spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let mut forbid = |owner: &Path<'_>| {
        errors.push(FieldError::forbidden(&owner.child("securityContext.windowsOptions"), "windows options cannot be set for a linux pod"));
    };
    if spec.security_context.as_ref().is_some_and(|context| context.windows_options.is_some()) {
        forbid(path);
    }
    visit_containers(spec, path, |container, path| {
        if container.security_context.as_ref().is_some_and(|context| context.windows_options.is_some()) {
            forbid(path);
        }
    });
}

fn windows(spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let mut forbid = |fields: &[(&str, bool)], parent: &Path<'_>| {
        for (field, _) in fields.iter().filter(|(_, set)| *set) {
            errors.push(FieldError::forbidden(&parent.child(field), "cannot be set for a windows pod"));
        }
    };
    let context = spec.security_context.clone().unwrap_or_default();
    let linux_only = [
        ("securityContext.appArmorProfile", context.app_armor_profile.is_some()),
        ("securityContext.seLinuxOptions", context.se_linux_options.is_some()),
        ("hostUsers", spec.host_users.is_some()),
        ("hostPID", spec.host_pid == Some(true)),
        ("hostIPC", spec.host_ipc == Some(true)),
        ("securityContext.seccompProfile", context.seccomp_profile.is_some()),
        ("securityContext.fsGroup", context.fs_group.is_some()),
        ("securityContext.fsGroupChangePolicy", context.fs_group_change_policy.is_some()),
        ("securityContext.sysctls", !items(&context.sysctls).is_empty()),
        ("shareProcessNamespace", spec.share_process_namespace.is_some()),
        ("securityContext.runAsUser", context.run_as_user.is_some()),
        ("securityContext.runAsGroup", context.run_as_group.is_some()),
        ("securityContext.supplementalGroups", context.supplemental_groups.is_some()),
        ("securityContext.supplementalGroupsPolicy", context.supplemental_groups_policy.is_some()),
        ("securityContext.seLinuxChangePolicy", context.se_linux_change_policy.is_some()),
    ];
    forbid(&linux_only, path);
    visit_containers(spec, path, |container, path| {
        let Some(context) = &container.security_context else { return };
        let linux_only = [
            ("appArmorProfile", context.app_armor_profile.is_some()),
            ("seLinuxOptions", context.se_linux_options.is_some()),
            ("seccompProfile", context.seccomp_profile.is_some()),
            ("capabilities", context.capabilities.is_some()),
            ("readOnlyRootFilesystem", context.read_only_root_filesystem.is_some()),
            ("privileged", context.privileged.is_some()),
            ("allowPrivilegeEscalation", context.allow_privilege_escalation.is_some()),
            ("procMount", context.proc_mount.is_some()),
            ("runAsUser", context.run_as_user.is_some()),
            ("runAsGroup", context.run_as_group.is_some()),
        ];
        forbid(&linux_only, &path.child("securityContext"));
    });
}

/// Either all containers are HostProcess containers and use the host's network, or none is (KEP-1981).
pub fn host_process(spec: &PodSpec, path: &Path<'_>, errors: &mut ErrorList) {
    let of_pod = spec.security_context.as_ref().and_then(|context| context.windows_options.as_ref()?.host_process);
    let mut any = false;
    let mut all = true;
    visit_containers(spec, path, |container, path| {
        let own = container.security_context.as_ref().and_then(|context| context.windows_options.as_ref()?.host_process);
        if let Some((own, of_pod)) = own.zip(of_pod).filter(|(own, of_pod)| own != of_pod) {
            let detail = format!("pod hostProcess value must be identical if both are specified, was {of_pod}");
            errors.push(FieldError::invalid(&path.child("securityContext.windowsOptions.hostProcess"), own, detail));
        }
        let effective = own.or(of_pod).unwrap_or(false);
        any |= effective;
        all &= effective;
    });
    if any && !all {
        errors.push(FieldError::invalid(path, "", "If pod contains any hostProcess containers then all containers must be HostProcess containers"));
    }
    if any && spec.host_network != Some(true) {
        errors.push(FieldError::invalid(&path.child("hostNetwork"), false, "hostNetwork must be true if pod contains any hostProcess containers"));
    }
}

pub fn windows_options(options: Option<&WindowsSecurityContextOptions>, path: &Path<'_>, errors: &mut ErrorList) {
    let Some(options) = options else { return };
    if let Some(name) = &options.gmsa_credential_spec_name {
        validation::texts(names::dns1123_subdomain(name), name, &path.child("gmsaCredentialSpecName"), errors);
    }
    if let Some(spec) = &options.gmsa_credential_spec {
        let path = path.child("gmsaCredentialSpec");
        if spec.is_empty() {
            errors.push(FieldError::invalid(&path, spec, "gmsaCredentialSpec cannot be an empty string"));
        } else if spec.len() > MAX_CREDENTIAL_SPEC_KIB * 1024 {
            errors.push(FieldError::invalid(&path, spec, format!("gmsaCredentialSpec size must be under {MAX_CREDENTIAL_SPEC_KIB} KiB")));
        }
    }
    if let Some(name) = &options.run_as_user_name {
        validation::texts(user_name(name), name, &path.child("runAsUserName"), errors);
    }
}

/// Checks `USER` or `DOMAIN\USER`.
fn user_name(name: &str) -> Vec<String> {
    let (domain, user) = name.split_once('\\').map_or((None, name), |(domain, user)| (Some(domain), user));
    let malformed = [
        (name.is_empty(), "be an empty string"),
        (name.contains(|c: char| c.is_ascii_control()), "contain control characters"),
        (user.contains('\\'), "contain more than one backslash"),
    ];
    if let Some((_, problem)) = malformed.into_iter().find(|(failed, _)| *failed) {
        return vec![format!("runAsUserName cannot {problem}")];
    }
    let checks = [
        (domain.is_some_and(|domain| domain.len() >= 256), "Domain length must be under 256 characters"),
        (domain.is_some_and(|domain| !is_domain(domain)), "Domain doesn't match the NetBios nor the DNS format"),
        (user.is_empty(), "User cannot be empty"),
        (user.len() > 104, "User length must not be longer than 104 characters"),
        (!user.is_empty() && user.trim_matches(['.', ' ']).is_empty(), "User cannot contain only periods or spaces"),
        (user.contains(|c: char| r#""/:;|=,+*?<>@[]"#.contains(c)), r#"User cannot contain the following characters: "/\:;|=,+*?<>@[]"#),
    ];
    checks.into_iter().filter(|(failed, _)| *failed).map(|(_, problem)| format!("runAsUserName's {problem}")).collect()
}

fn is_domain(name: &str) -> bool {
    let is_netbios = (1..=15).contains(&name.chars().count()) && !name.starts_with('.') && !name.contains(['/', ':', '*', '?', '"', '<', '>', '|']);
    is_netbios || name.to_ascii_lowercase().split('.').all(|label| names::dns1123_label(label).is_empty())
}
