import { expect, test } from 'vitest';
import { k3sApiVipStep } from '../../../src/k3s/api-vip/api-vip.ts';
import { k3sApiVipDeprecatedStep } from '../../../src/k3s/api-vip/deprecation.ts';
import { preferredVips } from '../../../src/k3s/api-vip/facts/preferred-vips.ts';
import { notifyScriptPath, vipConfigPath, vipService } from '../../../src/k3s/facts/keepalived.ts';
import { MovedRoot } from '../node/moved-root.ts';
import { SelinuxHost } from '../node/selinux-host.ts';
import { type AnyPlan, decided, nodesOf, scriptsIn, settled, writtenBy } from '../rules/inventory-of.ts';

const view = (await nodesOf({ vars: { api_vip: '10.0.0.10' } }))('s1');
const networks = new Map([
  ['s1', { addresses: [{ interface: 'eth0', address: '10.0.0.1', prefix: 24 }], kubeVip: [] }],
]);
const keepalived = { '/bin/keepalived': ':', '/usr/.keep': '', '/run/systemd/system/.keep': '' };
const planFor = (host: MovedRoot): AnyPlan =>
  decided(k3sApiVipStep, { own: host.ask(vipService), networks }, view);

test('with SELinux, keepalived marks the address through a script that the policy lets it run', () => {
  const host = new SelinuxHost({ ...keepalived, [notifyScriptPath]: 'outdated', '/bin/ip': 'echo "$@"' });
  const plan = planFor(host);
  expect(writtenBy(plan, vipConfigPath).text).toContain(`notify_master "${notifyScriptPath} 10.0.0.10 eth0"`);
  expect(host.says(`set -- 10.0.0.10 eth0\n${writtenBy(plan, notifyScriptPath).text}`)).toMatch(
    /^address change 10.0.0.10\/32 dev eth0 .*preferred_lft 0\n/,
  );
  host.says(scriptsIn(plan));
  expect(host.typeOf(notifyScriptPath)).toBe('keepalived_unconfined_script_exec_t');
  const observed = { own: host.ask(vipService), networks };
  expect(settled(k3sApiVipStep, observed, view).verdict).toBe('unchanged');

  host.says(scriptsIn(decided(k3sApiVipStep, observed, view, { state: 'absent' })));
  expect(host.ask(vipService).notifyScript).toBe('');
});

test('without SELinux the command stays in the configuration, so that no virtual IP moves', () => {
  expect(writtenBy(planFor(new MovedRoot(keepalived)), vipConfigPath).text).toContain(
    `notify_master "/bin/sh -c 'ip address change`,
  );
});

test('an address that keepalived has not marked is marked, with a warning', () => {
  const host = new SelinuxHost({
    [vipConfigPath]: '',
    '/bin/sleep': ':',
    '/bin/ip': `case $* in
  *show*) echo "2: eth0    inet 10.0.0.10/32 scope global $(cat /run/mark 2> /dev/null) eth0" ;;
  'address change 10.0.0.10/32 dev eth0 '*) echo deprecated > /run/mark ;;
esac`,
  });
  const plan = (): AnyPlan =>
    decided(k3sApiVipDeprecatedStep, { preferred: host.ask(preferredVips(['10.0.0.10'])) }, view);
  expect(plan()).toMatchObject({ verdict: 'change', warning: { code: 'API_VIP_NOT_DEPRECATED' } });
  host.says(scriptsIn(plan()));
  expect(plan().verdict).toBe('unchanged');
});
