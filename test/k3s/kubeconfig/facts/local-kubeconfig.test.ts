import { chmodSync, mkdtempSync, writeFileSync } from 'node:fs';
import { homedir, tmpdir } from 'node:os';
import { delimiter, join, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';
import { kubeconfigFiles, localKubeconfig } from '../../../../src/k3s/kubeconfig/facts/local-kubeconfig.ts';

const configOf = (name: string, more = ''): string =>
  `contexts: [{name: ${name}, context: {cluster: ${name}}}]\n${more}`;

describe('the files that kubectl reads', () => {
  const standard = join(homedir(), '.kube/config');

  it.each<[string | undefined, string | undefined, readonly string[]]>([
    [undefined, undefined, [standard]],
    [undefined, '', [standard]],
    [undefined, delimiter, [standard]],
    [undefined, ['/a', '/b', '/a', ''].join(delimiter), [resolve('/a'), resolve('/b')]],
    ['~/lab', '/a', [join(homedir(), 'lab')]],
    ['/x/../lab', undefined, [resolve('/lab')]],
  ])('are, with the setting %j and KUBECONFIG=%j, %j', (setting, env, files) => {
    expect(kubeconfigFiles(setting, env)).toEqual(files);
  });
});

describe('of several files', () => {
  const folder = mkdtempSync(join(tmpdir(), 'kubeconfigs-'));
  const file = (name: string, content?: string | Buffer): string => {
    const path = join(folder, name);
    if (content !== undefined) writeFileSync(path, content);
    return path;
  };
  const missing = file('missing');
  const work = file('work', configOf('work', 'current-context: work\n'));
  const home = file('home', configOf('home'));

  it.each<[string, string[], string, object]>([
    ['the one that has the context', [work, home], 'home', { path: home, currentElsewhere: true }],
    ['else the first that exists', [missing, home, work], 'lab', { path: home, currentElsewhere: true }],
    ['else the last', [join(folder, 'none'), missing], 'lab', { path: missing, text: undefined }],
  ])('the context belongs to %s', async (_what, files, context, found) => {
    expect(await localKubeconfig(files, context).read()).toMatchObject(found);
  });

  it.skipIf(process.platform === 'win32').each([
    ['0600', undefined],
    ['0640', '0640'],
    ['0604', '0604'],
  ])('one with mode %s is exposed as %s', async (mode, exposed) => {
    const path = file(mode, configOf('lab'));
    chmodSync(path, mode);
    expect((await localKubeconfig([work, path], 'lab').read()).exposure?.mode).toBe(exposed);
  });

  it.skipIf(process.platform === 'win32').each([
    ['0644', true],
    ['0777', false],
  ])('a backup with mode %s exposes a private one; fleet can correct that: %s', async (mode, isFixable) => {
    const [path, backup] = [file(`with-${mode}`, configOf('lab')), file(`with-${mode}.bak`, '')];
    chmodSync(path, '0600');
    chmodSync(backup, mode);
    expect((await localKubeconfig([path], 'lab').read()).exposure).toEqual({ path: backup, mode, isFixable });
  });

  it('a current context counts only where it is in another file', async () => {
    expect(await localKubeconfig([work, home], 'work').read()).not.toHaveProperty('currentElsewhere');
  });

  it('one that PowerShell wrote is read, and one that is no text is named', async () => {
    const wide = file('wide', Buffer.from(`\ufeff${configOf('wide')}`, 'utf16le'));
    expect((await localKubeconfig([wide], 'wide').read()).text?.reveal()).toBe(configOf('wide'));
    const binary = file('binary', Buffer.from([0x80, 0x81]));
    await expect(localKubeconfig([binary], 'x').read()).rejects.toThrow(
      `cannot read ${binary}: it is not saved as UTF-8`,
    );
  });
});
