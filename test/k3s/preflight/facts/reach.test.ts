import { chmodSync, mkdtempSync, writeFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { raw } from '../../../../src/core/shell.ts';
import { parseReached, reachOf } from '../../../../src/k3s/preflight/facts/reach.ts';
import { runIn } from '../../../ansible/steps/here.ts';

it('a port whose first test ran out of time, as on a busy host, is tested again', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'busy-'));
  const busyOnce = `#!/bin/sh
mkdir '${folder}/tried' 2>/dev/null && exit 124
exec /usr/bin/timeout "$@"
`;
  writeFileSync(join(folder, 'timeout'), busyOnce);
  chmodSync(join(folder, 'timeout'), 0o755);
  const server = createServer().listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const { port } = server.address() as AddressInfo;
  const { text } = reachOf({
    tcp: [{ address: '127.0.0.1', port }],
    udp: [],
    paths: [],
    names: [],
    resolvConf: '/dev/null',
    circle: { addresses: [], skip: [], ports: [] },
  }).sh;
  const { stdout } = runIn('dash', raw(`PATH=${folder}:$PATH; export PATH\n${text}`));
  server.close();
  expect(parseReached(stdout).ways?.get(`tcp 127.0.0.1 ${port}`)).toBe('open');
});

it('a name reaches getent as one word, and its lookup may outlast the 5 s of a silent DNS server', () => {
  const folder = mkdtempSync(join(tmpdir(), 'getent-'));
  // Knows no name in /etc/hosts, and this one in DNS.
  const getent = `#!/bin/sh
case $2,$4 in files,*) ;; *dns,'a b;c') echo 192.0.2.1 ;; *) exit 2 ;; esac
`;
  writeFileSync(join(folder, 'getent'), getent, { mode: 0o755 });
  const slowLookup = '#!/bin/sh\n[ "$1" -gt 10 ] || exit 124\nshift; exec "$@"\n';
  writeFileSync(join(folder, 'timeout'), slowLookup, { mode: 0o755 });
  const { text } = reachOf({
    tcp: [],
    udp: [],
    paths: [],
    names: ['a b;c'],
    resolvConf: '/dev/null',
    circle: { addresses: [], skip: [], ports: [] },
  }).sh;
  const { stdout } = runIn('dash', raw(`PATH=${folder}:$PATH; export PATH\n${text}`));
  expect(stdout).toContain('name a b;c open');
});
