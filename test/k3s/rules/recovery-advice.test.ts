import { expect, it } from 'vitest';
import { messageOf } from '../../../src/k3s/facts/log-endings.ts';
import { withAdvice } from '../../../src/k3s/node/start-failure.ts';
import { k3sNode } from '../../../src/k3s/node-view/node.ts';
import { causeOf } from '../../../src/k3s/rules/log-causes.ts';
import { nodesOf } from './inventory-of.ts';

const damaged = 'walpb: crc mismatch';
const tombstone = 'tombstone file has been detected but --server is empty';
const manyFiles = Array.from({ length: 20 }, (_, index) => `/srv/k3s/server/tls/${index}.crt`).join(', ');
const etcdOnFirst = "{{ '' if inventory_hostname == 's1' else '--disable-etcd' }}";

it.each<[string, number, Record<string, string>, RegExp]>([
  [damaged, 1, {}, /^no other server.*fleet snapshot restore/],
  [damaged, 3, { extra_server_args: etcdOnFirst }, /^no other server/],
  [damaged, 2, {}, /^`fleet recover` gives s1 a copy/],
  ['panic: tocommit(1155) is out of range [lastIndex(1080)]', 3, {}, /^`fleet recover`/],
  [tombstone, 1, {}, /^add the other servers/],
  [tombstone, 2, {}, /lets it join again/],
  [`${manyFiles} newer than datastore`, 1, {}, /tls\/19\.crt; do sudo mv/],
  ['/my disk/passwd newer than datastore', 1, {}, /in '\/my disk\/passwd'; do/],
  ['no default routes found', 1, {}, /set node_ip and flannel_iface$/],
  ['no default routes found', 1, { node_ip: '10.0.0.1' }, /set flannel_iface$/],
  ['no default routes found', 1, { node_ip: '10.0.0.1', flannel_iface: 'eth1' }, /^add one$/],
  ['snapshotter cannot be enabled', 1, {}, /^set snapshotter: native/],
  ['snapshotter cannot be enabled', 1, { extra_server_args: '--snapshotter fuse-overlayfs' }, /to native$/],
])('the advice for "%s" fits %i servers with %j', async (line, count, vars, advice) => {
  const host = (await nodesOf({ servers: ['s1', 's2', 's3'].slice(0, count), vars }))('s1');
  const logged = messageOf(line);
  const failure = withAdvice({ hasExited: true, logged, cause: causeOf(logged) }, k3sNode(host));
  expect(failure?.cause?.advice).toMatch(advice);
});
