terraform {
  required_providers {
    wheelhouse = {
      source  = "wheelhouse/wheelhouse"
      version = ">= 0.5.0"
    }
  }
}

# The API key comes from WHEELHOUSE_API_KEY.
provider "wheelhouse" {
  endpoint = "https://k8s.example.org:7443"
  ca       = "api-ca.crt"
}
