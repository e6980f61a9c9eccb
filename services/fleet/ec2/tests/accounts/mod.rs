//! Named providers: in the operator's account, and in a tenant's through a role.

mod profile;

use std::sync::Arc;

use aws_sdk_ec2::config::SharedCredentialsProvider;
use serde_json::json;
use wheelhouse_ec2::config::{Scope, Settings};
use wheelhouse_ec2::provider::Ec2;

use crate::Bench;

const MODULE: &str = include_str!("../../../../../terraform/modules/ec2-role/main.tf");

#[tokio::test(flavor = "multi_thread")]
async fn other_architectures_and_accounts() {
    let Some(mut bench) = Bench::new().await else { return };
    an_image_of_another_architecture_is_refused(&mut bench).await;
    named_providers_keep_to_their_own_account_and_instances(&mut bench).await;
}

async fn named_providers_keep_to_their_own_account_and_instances(bench: &mut Bench) {
    let (operators, unnamed) = (bench.ec2.clone(), Arc::clone(&bench.controller.provider));
    let config = bench.config.to_builder().time_source(operators.config().time_source().unwrap_or_default()).build();
    let role = profile::of_the_manual(&bench.moto.url);
    let tenants = aws_sdk_ec2::Client::new(&config.into_builder().credentials_provider(SharedCredentialsProvider::new(role)).build());
    for (name, account, other) in [("arm", &operators, &tenants), ("acme", &tenants, &operators)] {
        let node_binary_url = "https://example.com/wheelhouse-node".into();
        let settings = Settings { service: "test".into(), image: bench.image.clone(), node_binary_url, ..Settings::default() };
        let scope = Scope { name: Some(name.into()), tenants: vec!["t".into()], instance_profile: None };
        bench.controller.provider = Arc::new(Ec2::new(account.clone(), settings).with_scope(scope).with_identity("production".into()));
        bench.ec2 = account.clone();
        let key = bench.group(json!({"provider": format!("ec2.{name}")}));
        bench.settle(&key).await;
        let swept: Vec<String> = bench.controller.provider.all().await.unwrap().into_iter().map(|found| found.uid).collect();
        assert_eq!(swept, [bench.uid()]);
        assert!(unnamed.all().await.unwrap().iter().all(|found| found.uid != bench.uid()), "ec2 would take it for an orphan");
        bench.ec2 = other.clone();
        assert!(bench.living().await.is_empty());
        bench.ec2 = account.clone();
        bench.delete(&key).await;
        assert!(bench.living().await.is_empty());
        for action in bench.moto.rules.lock().actions.iter().filter(|action| *action != "AssumeRole") {
            assert!(MODULE.contains(&format!("\"ec2:{action}\"")), "the module does not allow {action}");
        }
    }
}

async fn an_image_of_another_architecture_is_refused(bench: &mut Bench) {
    let arm = bench.ec2.describe_images().filters(wheelhouse_ec2::tags::filter("architecture", "arm64")).send().await.unwrap();
    let arm = arm.images()[0].image_id().unwrap();
    let tag = aws_sdk_ec2::types::Tag::builder().key(wheelhouse_ec2::tags::TENANT).value("*").build();
    bench.ec2.create_tags().resources(arm).tags(tag).send().await.unwrap();
    let key = bench.group(json!({"image": arm}));
    for _ in 0..3 {
        bench.round(&key).await;
    }
    let message = bench.status(&key).blocked_by.remove(0).message;
    assert!(message.contains("is for arm64, but this provider's agent is for x86_64"), "{message}");
    assert!(bench.living().await.is_empty());
}
