import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import {
  isReadAtBoot,
  laterSetting,
  parseSysctlFiles,
  sysctlSettings,
} from '../../../src/ansible/facts/sysctl-files.ts';
import { raw } from '../../../src/core/shell.ts';
import { runIn, shells } from '../steps/here.ts';

const systemd = `file /etc/sysctl.d/90-k3s.conf /etc/sysctl.d/90-k3s.conf
file /etc/sysctl.d/zz.conf /dev/null
file /usr/lib/sysctl.d/50-default.conf /usr/lib/sysctl.d/50-default.conf
file /usr/lib/sysctl.d/zz.conf /usr/lib/sysctl.d/zz.conf
`;
const linked = `${systemd}file /etc/sysctl.d/99-sysctl.conf /etc/sysctl.conf\n`;

test('the order is that of systemd, and a file hides others with its name', () => {
  expect(parseSysctlFiles(`${linked}last /etc/ufw/sysctl.conf\n`).map(({ path }) => path)).toEqual([
    '/usr/lib/sysctl.d/50-default.conf',
    '/etc/sysctl.d/90-k3s.conf',
    '/etc/sysctl.d/99-sysctl.conf',
    '/etc/sysctl.d/zz.conf',
    '/etc/ufw/sysctl.conf',
  ]);
});

test.each([
  ['Debian 13 and Arch', systemd, '/etc/sysctl.conf', false],
  ['Debian 12, Ubuntu, Fedora', linked, '/etc/sysctl.conf', true],
  ['Alpine', 'last /etc/sysctl.conf\n', '/etc/sysctl.conf', true],
  ['a new file', systemd, '/etc/sysctl.d/95-new.conf', true],
  ['a new file without .conf', systemd, '/etc/sysctl.d/95-new', false],
  ['a file that another one hides', systemd, '/usr/lib/sysctl.d/zz.conf', false],
  ['a file elsewhere', systemd, '/opt/own.conf', false],
])('%s', (_what, files, file, isRead) => {
  expect(isReadAtBoot(parseSysctlFiles(files), file)).toBe(isRead);
});

test('a later file has the last word', () => {
  const files = parseSysctlFiles(linked);
  const setting = (path: string, value: string) => ({ path, value });
  const settings = [setting('/etc/sysctl.d/99-sysctl.conf', '0'), setting('/etc/sysctl.d/90-k3s.conf', '1')];
  expect(laterSetting(files, settings, '/etc/sysctl.d/90-k3s.conf', '1')).toEqual(settings[0]);
  expect(laterSetting(files, settings, '/etc/sysctl.d/95-new.conf', '1')).toEqual(settings[0]);
  expect(laterSetting(files, settings, '/etc/sysctl.conf', '0')).toBeUndefined();
  expect(laterSetting(files, settings, '/etc/sysctl.d/90-k3s.conf', '0')).toBeUndefined();
});

test.each(Object.keys(shells))('the script prints the lines of one parameter in %s', (shell) => {
  const file = join(mkdtempSync(join(tmpdir(), 'sysctl-')), 'sysctl.conf');
  onTestFinished(() => rmSync(dirname(file), { recursive: true }));
  const text = '# net.test.on=0\nother = caf\u00e9\nnet.test.on = * 1\nnet.test.once=3\n -net/test/on=2';
  writeFileSync(file, text, 'latin1');
  const { sh: script, parse } = sysctlSettings('net.test.on');
  const answer = runIn(shell, raw(script.text.replace('/etc/sysctl.conf', file)));
  expect(parse(answer).map(({ value }) => value)).toEqual(['* 1', '2']);
  expect(answer.stdout).not.toContain('other');
});

test('lines that set a parameter', () => {
  const stdout = `/etc/sysctl.conf:# net.ipv4.ip_forward=0
/etc/sysctl.conf:-net/ipv4/ip_forward = 1
/etc/ufw/sysctl.conf:net/ipv4/conf/all/ip_forward=0
`;
  const { parse } = sysctlSettings('net.ipv4.ip_forward');
  expect(parse({ stdout, stderr: '', code: 0 })).toEqual([{ path: '/etc/sysctl.conf', value: '1' }]);
});
