import { expect, it } from 'vitest';
import { Redactor } from '../../../src/core/secrets/secret.ts';
import { loadCluster } from '../../../src/k3s/load/load-cluster.ts';
import type { OperationEvent } from '../../../src/k3s/operation/context.ts';
import { prepareUp } from '../../../src/k3s/up/up.ts';

const objectStore = { server_config_yaml: 'cluster-init: true\netcd-s3: true\netcd-s3-bucket: backups' };
const database = {
  use_external_database: true,
  extra_server_args: '--datastore-endpoint=postgres://db.invalid/k3s',
};

it.each([
  [objectStore, /only the servers.*object store.*server\/token from s1/],
  [database, /only the servers.*external database/],
  [{}, /^$/],
  [{ ...objectStore, token: 'f3a9c1d7e5b2480a6c9d' }, /^$/],
  [{ ...database, agent_bootstrap_token: false }, /^$/],
])('with %j, up warns %s', async (vars, expected) => {
  const children = { server: { hosts: { s1: {} } }, agent: { hosts: { a1: {} } } };
  const inventory = { k3s_cluster: { children, vars: { k3s_version: 'v1.33.4+k3s1', ...vars } } };
  let warned = '';
  const emit = (event: OperationEvent) => {
    const warning = event.kind === 'notice' ? event.warning : undefined;
    if (warning?.code === 'TOKEN_ONLY_ON_SERVERS') warned += `${warning.message} ${warning.fix}`;
  };
  const context = { emit, signal: new AbortController().signal };
  const objects = { inventory, plainTexts: new Set<string>() };
  const loaded = await loadCluster(
    { sources: ['inventory'], isObject: true, objects, redactor: new Redactor() },
    context,
  );
  await prepareUp(loaded, 'up', {}, context);
  expect(warned).toMatch(expected);
});
