import { describe, expect, it } from 'vitest';
import { Secret, withHiddenParts } from '../../../src/core/secrets/secret.ts';
import { isReference, isSecretKey, isSecretName } from '../../../src/core/secrets/secret-places.ts';
import { causeText, logCauses } from '../../../src/k3s/rules/log-causes.ts';

describe('a name', () => {
  it.each([
    'ansible_password',
    'ansible_ssh_pass',
    'token',
    'agent-token',
    'token+',
    'K3S_AGENT_TOKEN',
    'AWS_SECRET_ACCESS_KEY',
    'etcd-s3-access-key',
    'dbPassword',
    'apiKey',
    'X-Api-Key',
    'Authorization',
    'old_password_2',
    'user_passwords',
    'root_password_hash',
    'datastore-endpoint',
    'client-key-data',
    'dbpassword',
    'MYPASSWORD2',
    'root_pw',
    'wifi_psk',
  ])('%s says that its value is secret', (name) => expect(isSecretName(name)).toBe(true));

  it.each([
    'ansible_user',
    'vault_password_file',
    'token_ttl',
    'secrets-encryption',
    'etcd-s3-config-secret',
    'imagePullSecrets',
    'imagepullsecret',
    'bypass',
    'compass',
    'keyboard',
    'node-label',
    'passive',
  ])('%s does not', (name) => expect(isSecretName(name)).toBe(false));
});

it('a login below a name such as registry_auth is secret', () => {
  expect(['dXNlcjpwYXNz', 'me:a1'].map((value) => isSecretKey('registry_auth', value))).toEqual([true, true]);
  expect(['basic', 'http://a:1/', 'required'].map((value) => isSecretKey('use_auth', value))).toEqual([
    false,
    false,
    false,
  ]);
});

describe('inside of a text, a secret is hidden by its place', () => {
  it.each<[string, string]>([
    // Config files.
    [
      'configs:\n  r.example.com:\n    auth: {username: me, password: "pa55{{word"}\n',
      'configs:\n  r.example.com:\n    auth: {username: me, password: [secret]}\n',
    ],
    [
      'auth:\n  username: me\n  password: {%x\n  b: 1\n',
      'auth:\n  username: me\n  password: [secret]\n  b: 1\n',
    ],
    ['Bearer abcdefgh1234', 'Bearer [secret]'],
    ['curl -s -u admin:a1 http://127.0.0.1/', 'curl -s -u admin:[secret] http://127.0.0.1/'],
    ['mysql -u root -pa1 -e x', 'mysql -u root -p[secret] -e x'],
    ['token: # x\nb: 1\n', 'token: [secret]\nb: 1\n'],
    ['token: "# x"\nb: 1\n', 'token: [secret]\nb: 1\n'],
    ["token: 'it''s: a'\nb: 1\n", 'token: [secret]\nb: 1\n'],
    ['token: !x y\nb: 1\n', 'token: [secret]\nb: 1\n'],
    ['token: *x\nb: 1\n', 'token: [secret]\nb: 1\n'],
    ['token: @x `y`\nb: 1\n', 'token: [secret]\nb: 1\n'],
    ['token: |\n  a\n  b\nb: 1\n', 'token: [secret]\nb: 1\n'],
    ['a: &x hunter2\ntoken: *x\n', 'a: &x [secret]\ntoken: *x\n'],
    ['a: 1\n# token: old\n', 'a: 1\n# token: [secret]\n'],
    ['{"token":"a","host":"b"}', '{"token":[secret],"host":"b"}'],
    [
      'kind: Secret\nmetadata: {name: a}\nstringData: {b: c}\n',
      'kind: Secret\nmetadata: {name: a}\nstringData: {b: [secret]}\n',
    ],
    [
      'data:\n  app.conf: |\n    password: x\n    user: me\n',
      'data:\n  app.conf: |\n    password: [secret]\n    user: me\n',
    ],
    [
      'env:\n- name: DB_PASSWORD\n  value: x\n- name: A\n  value: y\n',
      'env:\n- name: DB_PASSWORD\n  value: [secret]\n- name: A\n  value: y\n',
    ],
    // Arguments.
    [
      '--token a --tls-san b --datastore-endpoint=postgres://u:p@h/db c',
      '--token [secret] --tls-san b --datastore-endpoint=[secret] c',
    ],
    ["--agent-token 'a b' --node-name c", '--agent-token [secret] --node-name c'],
    ['["--token", "a", "--node-name", "c"]', '["--token", [secret], "--node-name", "c"]'],
    [
      '--kube-apiserver-arg=oidc-client-secret=a --v=2',
      '--kube-apiserver-arg=oidc-client-secret=[secret] --v=2',
    ],
    // The environment.
    ['K3S_TOKEN=my pass\nNO_PROXY=a\n', 'K3S_TOKEN=[secret]\nNO_PROXY=a\n'],
    ['export DB_PASSWORD="a b" FOO=1', 'export DB_PASSWORD=[secret] FOO=1'],
    ['run DB_PASSWORD=a FOO=1', 'run DB_PASSWORD=[secret] FOO=1'],
    // Addresses and headers.
    ['http://u:p%40@proxy:3128,a', 'http://u:[secret]@proxy:3128,a'],
    ['mysql://k3s:p@ss/w:rd@tcp(10.0.0.5:3306)/k3s', 'mysql://k3s:[secret]@tcp(10.0.0.5:3306)/k3s'],
    ['https://ghp_abcdefghijklmnopqrst@git.example.com', 'https://[secret]@git.example.com'],
    ['Authorization: Bearer abc', 'Authorization: [secret]'],
    [
      '-o ProxyCommand="sshpass -p admin ssh -W %h:%p a"',
      '-o ProxyCommand="sshpass -p [secret] ssh -W %h:%p a"',
    ],
    ['a -----BEGIN PRIVATE KEY-----\nMII\n-----END PRIVATE KEY----- b', 'a [secret] b'],
  ])('%j', (text, shown) => {
    const hidden = withHiddenParts(text);
    expect(hidden).toBeInstanceOf(Secret);
    expect(String(hidden)).toBe(shown);
    expect((hidden as Secret).reveal()).toBe(text);
    expect(String(withHiddenParts(shown)), 'once more').toBe(shown);
  });

  it.each([
    'etcd-s3-secret-key: "{{ s3_secret_key }}"\netcd-s3-config-secret: name\n',
    'ssh://git@host/x',
    'tls-san:\n  - a\nnode-label: [a=b]\nkubelet-arg:\n  - max-pods=110\n',
    '--disable traefik --secrets-encryption --node-taint a=b:NoSchedule',
    'the keyboard has a passive key',
  ])('and what is none stays: %j', (text) => {
    expect(withHiddenParts(text)).toBe(text);
  });
});

describe('a template in the place of a secret', () => {
  it.each([
    '{{ vault_token }}',
    '{{ token }}',
    "{{ lookup('env', 'K3S_TOKEN') }}",
    '{{ a_b.c | b64decode }}',
  ])('%s says where it is', (text) => expect(isReference(text)).toBe(true));
  it.each([
    '{{hunter2}}',
    "{{ 'hunter_2' }}",
    'a{{ vault_token }}',
    "{{ a_b | default('x') }}",
    '123abc{{',
    '{%x',
  ])('%s may be the secret itself', (text) => expect(isReference(text)).toBe(false));
});

describe('an error message', () => {
  it.each([
    'Failed to migrate node-password secrets: secrets "a.node-password.k3s" is forbidden',
    'k3s failed to start\nk3s exited: Failed to migrate node-password secrets: runtime core not ready\nlikely: a: b',
    'failed to get token: context deadline exceeded',
    'level=error msg="unable to verify password: connection refused"',
    'invalid flag use; --token is required',
    'unknown flag: --my-secret\nlikely: a typo',
    ...logCauses.map((one) => `k3s exited: a\nlikely: ${causeText(one)}\nrolled back: /etc/a`),
  ])('keeps its advice: %s', (text) => expect(withHiddenParts(text)).toBe(text));

  it.each([
    'failed to parse token: hunter2',
    'failed to parse token: hunter2 is too short',
    'wrong password: correct hunter2 battery staple',
    'failed to load secrets: hunter2',
    'db password: not hunter2',
    'password: failed to hunter2',
    'error: x\npassword: not hunter2',
    'failed to read secrets: invalid value for password: hunter2',
    'failed to get token: cannot reach https://me:hunter2@example.org',
    'failed to get token: cannot run k3s --token hunter2',
  ])('keeps no secret: %s', (text) => expect(String(withHiddenParts(text))).not.toContain('hunter2'));
});
