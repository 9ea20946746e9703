import { lstatSync, readFileSync, symlinkSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import type { Plan } from '../../../src/engine/step.ts';
import { fragmentPath, parseK3sNftables } from '../../../src/k3s/host/facts/nftables.ts';
import { k3sFirewallStep } from '../../../src/k3s/host/firewall.ts';
import { MovedRoot } from '../node/moved-root.ts';
import { nodesOf } from '../rules/inventory-of.ts';

/** nftables as in Arch and Debian, and fleet's changes to it. */

const chains = `table inet filter {
	chain input {
		type filter hook input priority filter; policy drop;
	}
	chain forward {
		type filter hook forward priority filter; policy drop;
	}
}
table ip filter {
	chain INPUT {
		type filter hook input priority filter; policy accept;
	}
}
table inet firewalld {
	chain filter_INPUT {
		type filter hook input priority filter + 10; policy accept;
	}
}
table ip nat {
	chain post {
		type nat hook postrouting priority srcnat; policy accept;
	}
}
`;
const config = '#!/usr/bin/nft -f\nflush ruleset\ntable inet filter { }\n';

const said = (parts: { fragment?: string; config?: string; chains?: string; marks?: string }) =>
  parseK3sNftables(
    [
      ...(parts.fragment === undefined ? [] : ['=fragment', parts.fragment.trimEnd()]),
      ...(parts.config === undefined ? [] : ['=config /etc/nftables.conf', parts.config.trimEnd()]),
      '=chains',
      parts.chains ?? '',
      '=marks',
      parts.marks ?? '',
    ].join('\n'),
  );

async function plan(
  nftables: ReturnType<typeof said>,
  vars: Record<string, unknown> = { manage_firewall: true },
  state = 'present',
  name = 's1',
): Promise<Plan<unknown>> {
  const host = (await nodesOf({ servers: ['s1', 's2', 's3'], agents: ['a1'], vars }))(name);
  const addresses = new Map([
    ['s1', ['10.0.0.1', 'fd00::1']],
    ['s2', ['10.0.0.2']],
    ['s3', ['10.0.0.3']],
    ['a1', ['10.0.1.1']],
  ]);
  return k3sFirewallStep.plan({ addresses, ports: new Map(), nftables }, { state: state as 'present' }, host);
}

function fragmentIn(found: Plan<unknown>): string {
  const write =
    found.verdict === 'change' ? found.actions.find((action) => action.kind === 'write') : undefined;
  return write?.kind === 'write' ? String(write.content) : '';
}

test('finds the chains of the user', () => {
  expect(said({ chains }).chains).toEqual([
    { family: 'inet', table: 'filter', chain: 'input', hook: 'input', isTemporary: false },
    { family: 'inet', table: 'filter', chain: 'forward', hook: 'forward', isTemporary: false },
  ]);
  expect(said({ config }).config).toEqual({ path: '/etc/nftables.conf', text: config });
});

describe('the added rules', () => {
  test('are written once, and left alone afterwards', async () => {
    const first = await plan(said({ chains, config }));
    expect(first).toMatchObject({ verdict: 'change' });
    const fragment = fragmentIn(first);
    const marks = [...fragment.matchAll(/comment "fleet-k3s ([0-9a-f]+)"/g)].map(([, mark]) => mark);
    expect(
      fragment.replaceAll(/ comment "fleet-k3s [0-9a-f]+"/g, ''),
    ).toBe(`# Written by fleet: what k3s needs of this node.
insert rule inet filter input tcp dport { 6443 } accept
insert rule inet filter input ip saddr { 10.0.0.1, 10.0.0.2, 10.0.0.3 } tcp dport { 2379-2380 } accept
insert rule inet filter input ip6 saddr { fd00::1 } tcp dport { 2379-2380 } accept
insert rule inet filter input ip saddr { 10.0.0.1, 10.0.0.2, 10.0.0.3, 10.0.1.1 } tcp dport { 10250 } accept
insert rule inet filter input ip6 saddr { fd00::1 } tcp dport { 10250 } accept
insert rule inet filter input ip saddr { 10.0.0.1, 10.0.0.2, 10.0.0.3, 10.0.1.1 } udp dport { 8472 } accept
insert rule inet filter input ip6 saddr { fd00::1 } udp dport { 8472 } accept
insert rule inet filter input ip saddr { 10.42.0.0/16, 10.43.0.0/16 } accept
insert rule inet filter forward ip saddr { 10.42.0.0/16 } accept
insert rule inet filter forward ip daddr { 10.42.0.0/16 } accept
`);
    expect(new Set(marks).size).toBe(1);
    const included = `${config}\ninclude "${fragmentPath}"\n`;
    const now = said({ chains, config: included, fragment, marks: marks.join('\n') });
    expect(await plan(now)).toMatchObject({
      verdict: 'unchanged',
      because: 'nftables allows what k3s needs',
    });
    // If somebody has loaded an old configuration or removed a rule, only the loaded rules change.
    const partly = said({ chains, config: included, fragment, marks: marks.slice(1).join('\n') });
    expect(await plan(partly)).toMatchObject({ because: 'nftables has not loaded the rules on disk' });
    // An existing include with a pattern is enough.
    const globbed = said({
      chains,
      config: `${config}include "/etc/nftables.d/*.nft"\n`,
      fragment,
      marks: marks.join('\n'),
    });
    expect((await plan(globbed)).verdict).toBe('unchanged');
    expect((await plan(now, { manage_firewall: true }, 'absent')).verdict).toBe('change');
  });

  test('an agent has no etcd rules', async () => {
    expect(
      fragmentIn(await plan(said({ chains, config }), { manage_firewall: true }, 'present', 'a1')),
    ).not.toMatch(/2379|6443/);
  });

  test('rules from an unknown file are refused', async () => {
    expect(await plan(said({ chains }))).toMatchObject({ verdict: 'refuse' });
  });

  test('no chain with filters needs no rules', async () => {
    expect(await plan(said({ config }))).toMatchObject({ because: 'no firewall is active' });
  });

  test('keep the addresses of a node that has not reported them', async () => {
    const fragment = fragmentIn(await plan(said({ chains, config })));
    const host = (await nodesOf({ servers: ['s1', 's2', 's3'], agents: ['a1', 'a2'] }))('s1');
    const observed = { addresses: new Map(), ports: new Map(), nftables: said({ chains, config, fragment }) };
    const next = fragmentIn(k3sFirewallStep.plan(observed, {}, host));
    expect(next).toContain('ip6 saddr { fd00::1 } udp dport { 8472 }');
    expect(next).toContain('input tcp dport { 6443 }');
  });

  test('absent does nothing without rules of fleet', async () => {
    expect((await plan(said({ chains, config }), {}, 'absent')).verdict).toBe('unchanged');
  });
});

test('a configuration that is a link stays one', async () => {
  const host = new MovedRoot({ '/etc/own.nft': config, '/bin/nft': ':' });
  symlinkSync('own.nft', host.path('/etc/nftables.conf'));
  const found = await plan(said({ config, chains }));
  for (const action of found.verdict === 'change' ? found.actions : [])
    if (action.kind === 'run' && action.script.text.includes('$c.fleet~')) host.run(action.script);
  expect(lstatSync(host.path('/etc/nftables.conf')).isSymbolicLink()).toBe(true);
  expect(readFileSync(host.path('/etc/own.nft'), 'utf8')).toContain('include');
});
