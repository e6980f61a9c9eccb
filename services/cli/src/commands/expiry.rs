//! `wheelhouse cluster extend`, and what other commands take and print of a time to live.

use std::time::Duration;

use wheelhouse_kinds::fleet::cluster::settings::table::EXPIRES_AT;
use wheelhouse_kinds::fleet::cluster::settings::{Setting, SettingType};
use wheelhouse_kinds::fleet::cluster::unattended::TIME_TO_LIVE;
use wheelhouse_tenant_client::Api;
use wheelhouse_tenant_types::{Cluster, ClusterRequest, ExtendRequest, SettingValues};

use crate::args::Output;
use crate::error::CliError;
use crate::output;

/// A time to live, or `none`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ttl(pub Option<Duration>);

#[derive(Debug, clap::Args)]
pub struct Options {
    /// Name of the cluster.
    #[arg(value_name = "CLUSTER")]
    name: String,
    /// Delete the cluster with all its volumes after this time, from 1m to 30d. `none` keeps it.
    #[arg(long, value_name = "DURATION", value_parser = Ttl::parse)]
    ttl: Ttl,
}

/// It needs a unit, because a cluster that was meant to live for 90 days must not go after 90 seconds.
pub fn duration(text: &str) -> Result<Duration, String> {
    let ttl = <Duration as SettingType>::parse(text.trim()).map_err(|expected| format!("must be {expected}"))?;
    if TIME_TO_LIVE.contains(&ttl) { Ok(ttl) } else { Err("must be from 1m to 30d".to_owned()) }
}

impl Ttl {
    pub fn parse(text: &str) -> Result<Self, String> {
        let is_none = ["none", "off"].iter().any(|word| word.eq_ignore_ascii_case(text.trim()));
        if is_none { Ok(Self(None)) } else { duration(text).map(|ttl| Self(Some(ttl))).map_err(|rule| format!("{rule}, or none")) }
    }

    pub fn add_to(self, request: &mut ClusterRequest) -> Result<(), CliError> {
        if request.settings.as_ref().is_some_and(|settings| settings.values.contains_key(EXPIRES_AT.setting.name)) {
            return Err(CliError::Usage("cannot use both --ttl and --set expiresAt".to_owned()));
        }
        request.ttl_seconds = self.0.map(|ttl| ttl.as_secs());
        if self.0.is_none() {
            request.settings.get_or_insert_default().values.extend(no_expiry().values);
        }
        Ok(())
    }
}

fn no_expiry() -> SettingValues {
    SettingValues::from_iter([(EXPIRES_AT.setting.name, EXPIRES_AT.setting.default_value())])
}

pub async fn run(api: &Api, output: Output, Options { name, ttl }: Options) -> Result<(), CliError> {
    let cluster = match ttl.0 {
        Some(ttl) => api.extend_cluster(&name, &ExtendRequest { ttl_seconds: ttl.as_secs() }).await?,
        None => {
            api.patch_cluster_settings(&name, &no_expiry()).await?;
            api.cluster(&name).await?
        }
    };
    output::result(output, &cluster, &notice(&cluster).unwrap_or_else(|| format!("Cluster {name} does not expire.")));
    Ok(())
}

/// What the user has consented to.
pub fn notice(cluster: &Cluster) -> Option<String> {
    Some(consent(&cluster.name, cluster.expires_at.as_deref()?))
}

pub fn consent(cluster: &str, at: &str) -> String {
    format!("Cluster {cluster} expires in {}, at {at}. It is then deleted with all the volumes that it has by then.", left(at))
}

/// The time until `at`, in its two largest units.
pub fn left(at: &str) -> String {
    let seconds = at.parse::<jiff::Timestamp>().map_or(0, |at| at.as_second() - jiff::Timestamp::now().as_second());
    rounded(u64::try_from(seconds).unwrap_or(0))
}

fn rounded(seconds: u64) -> String {
    let unit = match seconds {
        0 => return "0s".to_owned(),
        1..60 => 1,
        60..600 => 5,
        600..86_400 => 60,
        _ => 3600,
    };
    text(Duration::from_secs((seconds + unit / 2) / unit * unit))
}

/// Such as `1h30m`.
pub fn text(ttl: Duration) -> String {
    Setting::text(&ttl.to_json())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn time_to_live_needs_a_unit_and_stays_within_its_limits() {
        assert_eq!([" 2H", "None"].map(Ttl::parse), [Ok(Ttl(Some(Duration::from_secs(7200)))), Ok(Ttl(None))]);
        for refused in ["90", "", "59s", "31d", "1M", "-1h"] {
            assert!(Ttl::parse(refused).is_err_and(|rule| rule.ends_with("or none")), "{refused}");
        }
    }

    #[test]
    fn what_is_left_has_two_units() {
        assert_eq!([0, 61, 88, 7199, 5429, 2_591_990].map(rounded), ["0s", "1m", "1m30s", "2h", "1h30m", "30d"]);
    }
}
