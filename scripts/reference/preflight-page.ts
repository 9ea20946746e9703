import { explanations } from '../../src/k3s/preflight/all-checks.ts';
import { fence, page, table } from './markdown.ts';

/** docs/reference/preflight.md */
export function preflightPage(): string {
  const sections = [...explanations].toSorted(([one], [other]) => (one < other ? -1 : 1));
  return page('Checks before k3s starts', 'src/k3s/preflight/all-checks.ts', [
    '`fleet check` looks for known reasons why a cluster does not start, hangs or fails later. It changes nothing. `fleet up` makes the same checks before it changes anything: an error stops it. On nodes that already run k3s, errors count as warnings.',
    fence(
      [
        'fleet check                  # a table; exit code 1 if there is an error',
        'fleet check --output json    # {"findings": [{"severity", "check", "host", "evidence", "fix", "docs"}]}',
        'fleet explain mtu            # one check, explained as on this page',
      ].join('\n'),
      'sh',
    ),
    '## How the network is tested',
    'Only nodes without k3s test the network: running nodes already use it. All tests run at once and take three seconds, or about six if a port is silent or large packets are lost. A test is left out if the host has no program for it: without bash, no UDP port is tested.',
    table(
      ['What', 'From where to where', 'How'],
      [
        [
          'TCP ports',
          'each node to every server; each node to the next one, for the ports that agents open',
          "bash's `/dev/tcp`, else `nc`",
        ],
        ['UDP ports (VXLAN, WireGuard)', 'the same', "datagrams through bash's `/dev/udp`"],
        [
          'large packets',
          'each node to every server',
          '`ping` without fragmentation, with the MTU of the network card; if `ping` is not answered, datagrams to port 33434',
        ],
        [
          'name servers',
          'each node to those in /etc/resolv.conf, except local ones',
          "a DNS question through bash's `/dev/udp`, else `nslookup`",
        ],
        ['names', 'each node, for the names of the servers and of `api_endpoint`', '`getent hosts`'],
        [
          'download addresses',
          'the machine that runs fleet, to `artifact_url` and `k3s_install_url`',
          'a TCP connection, through the proxy if one is set',
        ],
        [
          '`artifact_url` with `binary_source: node`',
          'each node; not tested if the inventory sets a proxy',
          'as TCP ports',
        ],
      ],
    ),
    ...sections.flatMap(([name, { seen, why, fix }]) => [
      `## ${name}`,
      `**Found:** ${seen}\n\n**Why it matters:** ${why}\n\n**What to do:** ${fix}`,
    ]),
  ]);
}
