//! Runs one command of `wheelhouse-host`.

use std::path::Path;
use std::time::Duration;

use anyhow::Context;
use wheelhouse_backup::{export, recover, volumes};
use wheelhouse_base::{Clock, SystemClock};
use wheelhouse_runtime::{telemetry, ticks};
use wheelhouse_tenant_types::invitation::generated_code;

use crate::config::{Cli, Command, CredentialKind, Identity};
use crate::directory::Directory;
use crate::{backup, init, join, process, store_only, token};

#[tokio::main]
pub async fn run(cli: Cli) -> anyhow::Result<()> {
    let format = cli.log_format.parse().map_err(anyhow::Error::msg).context("--log-format")?;
    let _telemetry = telemetry::init("wheelhouse-host", format)?;
    ticks::align();
    match cli.command {
        None if cli.store_only.store_only => store_only::run(&cli.store_only).await,
        None => anyhow::bail!("missing command; see `wheelhouse-host --help`"),
        Some(Command::Init(flags)) => {
            match flags.recover.as_ref().zip(flags.key.as_ref()) {
                Some((location, key)) => backup::recover::init(&flags, location, key).await.context("failed to recover the service")?,
                None => init::init(&flags)?,
            }
            print_next_steps(&flags.identity);
            if flags.recover.is_none() {
                eprintln!("Backups:     its first start needs --archive and --recovery-public-key, or --no-archive");
            }
            eprintln!("Sign up:     wheelhouse signup --invitation {}", invitation_code(&flags.identity.data_dir)?);
            Ok(())
        }
        Some(Command::Join(mut flags)) => {
            flags.identity.advertise =
                Some(crate::join::advertise::for_join(&flags.identity, &flags.host).await.context("failed to join the service")?);
            let directory = Directory::new(&flags.identity.data_dir);
            let host = init::host_file(&flags.identity, "");
            join::join(&directory, host, &flags.host, &flags.token, &flags.ca_cert_hash).await.context("failed to join the service")?;
            init::write_own_credentials(&directory, &directory.authority(&directory.keys()?)?, &directory.host()?)?;
            print_next_steps(&flags.identity);
            Ok(())
        }
        Some(Command::Run(flags)) => {
            wheelhouse_runtime::open_files::raise_limit();
            process::run(&flags).await
        }
        Some(Command::Token(flags)) => {
            let directory = Directory::new(&flags.data_dir);
            let keys = directory.keys()?;
            let expires = SystemClock.now().plus(Duration::from_secs(3600 * u64::from(flags.hours)));
            let host = directory.host()?;
            // Scripts pass standard output to `join`, so it contains only the flags.
            eprintln!("On the new host, run this command followed by the flags below:");
            eprintln!(
                "wheelhouse-host join --data-dir DIR --name NAME --zone ZONE --advertise ADDRESS --base-domain {} --host {} \\",
                host.base_domain, host.addresses.peers
            );
            println!("--token {} --ca-cert-hash {}", token::issue(&keys.operator.get(), expires), directory.authority(&keys)?.hash());
            Ok(())
        }
        Some(Command::Invitation { data_dir }) => {
            println!("{}", invitation_code(&data_dir)?);
            Ok(())
        }
        Some(Command::RotateKey { data_dir }) => {
            let directory = Directory::new(data_dir);
            let name = directory.host()?.name;
            let _lock = directory.lock(Duration::ZERO).context("stop the host before you rotate its key")?;
            directory.check_owner()?;
            directory.rotate_host_key()?;
            eprintln!("Replaced the key of host {name}.");
            Ok(())
        }
        Some(Command::RecoveryKey { out }) => recover::create_key(&out),
        Some(Command::CheckArchive(flags)) => recover::check(&flags).await,
        Some(Command::ProbeArchive { archive, data_dir }) => backup::probe::run(&archive, data_dir.as_deref()).await,
        Some(Command::ExportArchive(flags)) => export::run(&flags).await,
        Some(Command::VolumeCopies(flags)) => volumes::locate::run(&flags).await,
        Some(Command::Credentials(flags)) => {
            let directory = Directory::new(&flags.data_dir);
            let (keys, host) = (directory.keys()?, directory.host()?);
            let life = Duration::from_secs(flags.life_seconds);
            if flags.kind == CredentialKind::ApiCertificate {
                return init::api_certificate(&directory.authority(&keys)?, flags.names, &flags.out, life);
            }
            if let Some(cluster) = &flags.cluster {
                return init::cluster_admin(&directory, &host, cluster, &flags.out, life);
            }
            init::credentials(&directory, &directory.authority(&keys)?, &host, flags.kind, &flags.out, life)
        }
    }
}

fn invitation_code(data_dir: &Path) -> anyhow::Result<String> {
    Ok(generated_code(Directory::new(data_dir).keys()?.operator.get().as_bytes()))
}

fn print_next_steps(identity: &Identity) {
    let data = identity.data_dir.display();
    eprintln!("Created host {}. Credentials for the endpoint, the tenant API and operators are in {data}/credentials.", identity.name);
    eprintln!("Start it:    wheelhouse-host run --data-dir {data}    (with the package: systemctl enable --now wheelhouse-host)");
    eprintln!("Add a host:  wheelhouse-host token --data-dir {data}");
}
