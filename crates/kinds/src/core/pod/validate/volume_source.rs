//! The checks of a volume plugin that pods and PersistentVolumes share.
//!
//! They read JSON, because the two have different structs, and most sources only have required fields, which one table describes.

use wheelhouse_meta::validation as names;

use crate::prelude::*;

/// Each source and the fields that it requires first, in the order in which Kubernetes picks a PersistentVolume's.
pub const SOURCES: &[(&str, &[&str])] = &[
    ("hostPath", &["path"]),
    ("gcePersistentDisk", &["pdName"]),
    ("awsElasticBlockStore", &["volumeID"]),
    ("glusterfs", &["endpoints", "path"]),
    ("flocker", &[]),
    ("nfs", &["server", "path"]),
    ("rbd", &["monitors", "image"]),
    ("quobyte", &[]),
    ("cephfs", &["monitors"]),
    ("iscsi", &["targetPortal", "iqn"]),
    ("cinder", &["volumeID"]),
    ("fc", &[]),
    ("flexVolume", &["driver"]),
    ("azureFile", &["secretName", "shareName"]),
    ("vsphereVolume", &["volumePath"]),
    ("photonPersistentDisk", &["pdID"]),
    ("portworxVolume", &["volumeID"]),
    ("azureDisk", &["diskName", "diskURI"]),
    ("scaleIO", &["gateway", "system", "volumeName"]),
    ("local", &["path"]),
    ("storageos", &["volumeName"]),
    ("csi", &[]),
];

const MAX_QUOBYTE_TENANT_BYTES: usize = 64;

/// One source under validation. Field names may be dotted.
pub struct Source<'a> {
    fields: &'a Value,
    pub path: Path<'a>,
    pub errors: &'a mut ErrorList,
}

impl<'a> Source<'a> {
    /// The source `plugin` of a pod's volume or of a PersistentVolume's spec. `path` is that of `holder`.
    pub fn new(holder: &'a Value, plugin: &'a str, path: &'a Path<'a>, errors: &'a mut ErrorList) -> Self {
        let path = path.child(if plugin == "gcePersistentDisk" { "persistentDisk" } else { plugin });
        Self { fields: &holder[plugin], path, errors }
    }

    /// The checks that come first for both. The others differ in their rules or in their order.
    pub fn validate_shared(&mut self, plugin: &str) {
        if let Some((_, required)) = SOURCES.iter().find(|(name, _)| *name == plugin) {
            self.require(required);
        }
        match plugin {
            "gcePersistentDisk" | "awsElasticBlockStore" => self.byte("partition", 1),
            "cinder" | "storageos" => {
                self.format("volumeName", names::dns1123_label);
                self.format("volumeNamespace", names::dns1123_label);
                if self.has("secretRef") {
                    self.require(&["secretRef.name"]);
                }
            }
            "flocker" => self.flocker(),
            "flexVolume" => self.flex_volume(),
            "azureDisk" => self.azure_disk(),
            _ => {}
        }
    }

    fn flocker(&mut self) {
        match (self.has("datasetName"), self.has("datasetUUID")) {
            (false, false) => self.errors.push(FieldError::required(&self.path, "one of datasetName and datasetUUID is required")),
            (true, true) => {
                let why = "datasetName and datasetUUID can not be specified simultaneously";
                self.errors.push(FieldError::invalid(&self.path, "resource", why));
            }
            _ => {}
        }
        if self.string("datasetName").contains('/') {
            self.invalid("datasetName", "must not contain '/'");
        }
    }

    pub fn quobyte(&mut self, is_host: fn(&str) -> bool) {
        const PAIRS: &str = "must be a host:port pair or multiple pairs separated by commas";
        let is_pair = |pair: &str| pair.rsplit_once(':').is_some_and(|(host, _)| is_host(host));
        if !self.has("registry") {
            self.missing("registry", PAIRS);
        } else if self.string("tenant").len() > MAX_QUOBYTE_TENANT_BYTES {
            self.missing("tenant", "must be a UUID and may not exceed a length of 64 characters");
        } else if !self.string("registry").split(',').all(is_pair) {
            self.invalid("registry", PAIRS);
        }
    }

    pub fn fibre_channel(&mut self) {
        match (self.has("targetWWNs"), self.has("wwids")) {
            (false, false) => self.missing("targetWWNs", "must specify either targetWWNs or wwids, but not both"),
            (true, true) => self.invalid("targetWWNs", "targetWWNs and wwids can not be specified simultaneously"),
            _ => {}
        }
        if self.has("targetWWNs") && !self.has("lun") {
            self.missing("lun", "lun is required if targetWWNs is specified");
        }
    }

    /// The LUN of a Fibre Channel volume counts only with target WWNs.
    pub fn fibre_channel_lun(&mut self) {
        if self.has("targetWWNs") {
            self.byte("lun", 0);
        }
    }

    fn flex_volume(&mut self) {
        for (key, _) in self.get("options").as_object().into_iter().flatten() {
            let domain = format!(".{}", key.split('/').next().unwrap_or_default().to_lowercase());
            if domain.ends_with(".kubernetes.io") || domain.ends_with(".k8s.io") {
                self.errors.push(FieldError::invalid(&self.path.child("options").key(key), key, "kubernetes.io and k8s.io namespaces are reserved"));
            }
        }
    }

    fn azure_disk(&mut self) {
        self.supported("cachingMode", &["None", "ReadOnly", "ReadWrite"]);
        self.supported("kind", &["Dedicated", "Managed", "Shared"]);
        let (prefix, form) = match self.string("kind") {
            "Managed" => ("/subscriptions/", "/subscriptions/{sub-id}/resourcegroups/{group-name}/providers/microsoft.compute/disks/{disk-id}"),
            _ => ("https://", "https://{account-name}.blob.core.windows.net/{container-name}/{disk-name}.vhd"),
        };
        if !self.string("diskURI").starts_with(prefix) {
            self.supported("diskURI", &[form]);
        }
    }

    pub fn get(&self, field: &str) -> &'a Value {
        field.split('.').fold(self.fields, |value, step| &value[step])
    }

    pub fn string(&self, field: &str) -> &'a str {
        self.get(field).as_str().unwrap_or_default()
    }

    pub fn has(&self, field: &str) -> bool {
        match self.get(field) {
            Value::Null | Value::Bool(false) => false,
            Value::String(string) => !string.is_empty(),
            Value::Array(list) => !list.is_empty(),
            _ => true,
        }
    }

    pub fn require(&mut self, fields: &[&str]) {
        for field in fields {
            if !self.has(field) {
                self.missing(field, "");
            }
        }
    }

    pub fn format(&mut self, field: &str, check: fn(&str) -> Vec<String>) {
        if self.has(field) {
            validation::texts(check(self.string(field)), self.string(field), &self.path.child(field), self.errors);
        }
    }

    pub fn supported(&mut self, field: &str, allowed: &[&str]) {
        if let Some(value) = self.get(field).as_str() {
            validation::supported(value, allowed, &self.path.child(field), self.errors);
        }
    }

    /// Allows 0 to 255. The message names `lowest`, which is 1 where 0 means unset.
    pub fn byte(&mut self, field: &str, lowest: i64) {
        if self.get(field).as_i64().is_some_and(|number| u8::try_from(number).is_err()) {
            self.invalid(field, &names::range_error(lowest, u8::MAX.into()));
        }
    }

    fn missing(&mut self, field: &str, why: &str) {
        self.errors.push(FieldError::required(&self.path.child(field), why));
    }

    pub fn invalid(&mut self, field: &str, why: &str) {
        let value = self.get(field);
        self.errors.push(FieldError::invalid(&self.path.child(field), value, why));
    }
}
