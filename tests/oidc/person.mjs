// What a person does in Chromium during a login: at the provider of provider.mjs, and on the page that confirms a CLI's login.

import { accessible, check, launch, open } from "../console/browser.mjs";

/// Runs `story` with a browser, and closes it whatever happens.
export async function withBrowser(story) {
  const browser = await launch();
  try {
    await story(browser);
  } finally {
    await browser.close();
  }
}

/// On the provider's sign-in page.
export async function signInAs(page, user) {
  await page.getByLabel("User", { exact: true }).fill(user);
  await page.getByRole("button", { name: "Continue", exact: true }).click();
}

/// Opens an authorization request in a new window, and returns the URL on loopback at which the browser ends.
/// `decision` is the button to press, or undefined if the login must fail before the confirmation.
export async function authorize(browser, url, user, decision) {
  const page = await open(browser);
  await page.goto(String(url));
  await signInAs(page, user);
  if (decision) {
    await page.getByRole("heading", { name: "Log in to the CLI?" }).waitFor();
    check((await page.locator(".facts").textContent()).includes(`acme:${user}@example.com`), "the confirmation names the user");
    await accessible(page, "the confirmation");
    await page.getByRole("button", { name: decision, exact: true }).click();
  }
  await page.waitForURL((now) => now.protocol === "http:");
  const end = new URL(page.url());
  await page.context().close();
  return end;
}
