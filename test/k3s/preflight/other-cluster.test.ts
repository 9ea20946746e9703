import { expect, it } from 'vitest';
import { otherClusterCheck } from '../../../src/k3s/preflight/other-cluster-findings.ts';
import { mustParseVersion } from '../../../src/k3s/rules/version.ts';
import { plainInstallation, running } from '../rules/seen-of.ts';
import { findingsOf, type TestHost } from './checked-host.ts';

const url = 'https://k3s.other.example:6443';
const foreign = {
  service: running,
  others: { found: [], follows: url },
  caChecksum: 'other',
  agentApi: mustParseVersion('v1.33.4+k3s1'),
};
const server: TestHost = { name: 's1', answers: { service: running, caChecksum: 'own' } };
const agent = (answers: object = {}, vars = {}): TestHost => ({
  name: 'a1',
  answers: { ...foreign, ...answers },
  vars,
});

it.each<[string, readonly TestHost[], string?]>([
  ['its cluster runs', [server, agent()], 'error'],
  ['this cluster is new', [{ name: 's1' }, agent()], 'error'],
  ['it is listed as a server', [server, { name: 's2', answers: foreign }], 'error'],
  [
    'its address is a flag',
    [
      server,
      agent({
        others: { found: [] },
        installation: { ...plainInstallation, args: ['agent', '--server', url] },
      }),
    ],
    'error',
  ],
  ['it is accepted', [server, agent({}, { allow_takeover: ['agent'] })], 'warning'],
  ['its cluster is lost', [{ name: 's1' }, agent({ agentApi: undefined })], 'warning'],
  ['no server is reached', [agent()], 'warning'],
  ['it has the CA of this cluster', [server, agent({ caChecksum: 'own' })]],
  ['the CAs are being rotated', [server, agent({ others: { found: [], follows: 'https://10.0.0.1:6443' } })]],
])('an agent with another address or CA: %s', async (_case, hosts, severity) => {
  const found = await findingsOf(otherClusterCheck, hosts);
  expect(found.map((one) => one.severity)).toEqual(severity === undefined ? [] : [severity]);
  if (severity === 'error') expect(found[0]?.fix).toMatch(/fleet remove.*allow_takeover: \[agent\]/);
});
