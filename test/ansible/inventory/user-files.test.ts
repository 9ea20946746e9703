import { execFileSync } from 'node:child_process';
import { mkdirSync, symlinkSync, truncateSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { readRegistriesFile } from '../../../src/airgap/registries-file.ts';
import { readAnsibleConfig } from '../../../src/ansible/config/config-file.ts';
import { searchPathsOf } from '../../../src/ansible/config/search-paths.ts';
import { controlFile } from '../../../src/ansible/facts/control-file.ts';
import { loadFleet } from '../../../src/ansible/inventory/load-fleet.ts';
import { Vault } from '../../../src/ansible/inventory/vault.ts';
import { PlaybookFiles } from '../../../src/ansible/playbook/files.ts';
import { variablesOfFile } from '../../../src/ansible/playbook/include-vars.ts';
import { readWaves } from '../../../src/clusters/waves-file.ts';
import { asDict } from '../../../src/core/dict.ts';
import { asFleetErrors, FleetErrors, type Problem } from '../../../src/core/errors.ts';
import { reveal, Secret, secretsIn, withSecretsRevealed } from '../../../src/core/secrets/secret.ts';
import { chartFiles } from '../../../src/k3s/charts/chart-files.ts';
import { valuesOf } from '../../../src/k3s/charts/chart-values.ts';
import { settingsOf } from '../../../src/k3s/inventory/settings.ts';
import { localManifests, manifestErrors } from '../../../src/k3s/manifests/facts/local-manifests.ts';
import { parseManifest } from '../../../src/k3s/manifests/rules/manifest-objects.ts';
import { readGoYaml } from '../../../src/k3s/rules/config-yaml.ts';
import { emptyFolder, fleet } from '../../cli/run-fleet.ts';
import { nodesOf } from '../../k3s/rules/inventory-of.ts';
import { encryptVault } from './encrypt-vault.ts';

const password = new Secret('tulip');
const vault = new Vault([{ id: 'default', password }]);

function put(folder: string, name: string, content: string | Buffer): string {
  const path = join(folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  return path;
}

interface Kind {
  readonly file: string;
  /** The lines before the one with `key`. */
  readonly head: string;
  readonly key: string;
  /** The value of `key`. */
  read(path: string, folder: string): Promise<unknown>;
  /** For invalid YAML, for too much of it, for a file that is too large, and for one that is not text. */
  readonly codes: readonly [yaml: string, amount: string, large: string, binary: string];
  readonly vault: 'secret' | 'read' | 'refused';
  /** What sops makes of these kinds is tested with sops itself. */
  readonly runsSops?: true;
}

async function variable(
  folder: string,
  sources: readonly string[],
  extraVars: readonly string[] = [],
): Promise<unknown> {
  const vaultPasswordFiles = [put(folder, 'password', password.reveal())];
  const { hosts } = await loadFleet({ sources, extraVars, vaultPasswordFiles });
  return hosts.get('h')?.vars.get('note');
}

const hostsIn = (folder: string): readonly string[] => [put(folder, 'hosts', 'h\n')];
const decrypt = vault.decrypt.bind(vault);
const ofInventory = ['YAML_SYNTAX', 'YAML_VALUE', 'INVENTORY_TOO_LARGE', 'INVENTORY_UNREADABLE'] as const;
const ofPlaybook = [
  'PLAYBOOK_YAML',
  'PLAYBOOK_TOO_LARGE',
  'PLAYBOOK_TOO_LARGE',
  'PLAYBOOK_FILE_UNREADABLE',
] as const;
const ofFile = (code: string): Kind['codes'] => [code, code, 'FILE_UNREADABLE', 'FILE_UNREADABLE'];
const variables = { head: '', key: 'note', codes: ofInventory, vault: 'secret', runsSops: true } as const;

const kinds: Readonly<Record<string, Kind>> = {
  inventory: {
    file: 'inventory.yml',
    head: 'all:\n  hosts: {h: }\n  vars:\n',
    key: '    note',
    read: (path, folder) => variable(folder, [path]),
    codes: ofInventory,
    vault: 'read',
  },
  group_vars: {
    ...variables,
    file: 'group_vars/all.yml',
    read: (_path, folder) => variable(folder, hostsIn(folder)),
  },
  host_vars: {
    ...variables,
    file: 'host_vars/h/a.yml',
    read: (_path, folder) => variable(folder, hostsIn(folder)),
  },
  '-e @file': {
    ...variables,
    file: 'extra.yml',
    read: (path, folder) => variable(folder, hostsIn(folder), [`@${path}`]),
  },
  'vars_files, include_vars and roles': {
    ...variables,
    file: 'vars.yml',
    read: async (path) => variablesOfFile(path, new PlaybookFiles({ decrypt })).note,
    codes: ofPlaybook,
  },
  playbook: {
    file: 'site.yml',
    head: '- hosts: all\n',
    key: '  name',
    read: async (path) => asDict(new PlaybookFiles({ decrypt }).yaml(path).items?.[0]?.value).name,
    codes: ofPlaybook,
    vault: 'read',
    runsSops: true,
  },
  values_files: {
    ...variables,
    file: 'values.yaml',
    async read(path) {
      const entry = { name: 'web', repository: 'https://charts.example.org', values_files: [path] };
      const host = { ...(await nodesOf({ vars: { charts: [entry] } }))('s1'), decrypt };
      const { charts } = settingsOf(host);
      const files = await chartFiles(charts, host).read();
      return charts.map((chart) => valuesOf(chart, files, host).note)[0];
    },
    codes: ofFile('CHART_VALUES'),
  },
  extra_manifests: {
    ...variables,
    file: 'app.yaml',
    head: 'apiVersion: v1\nkind: A\nmetadata: {name: a}\n',
    async read(path) {
      const manifests = await localManifests([path], { ...(await nodesOf())('s1'), decrypt }).read();
      FleetErrors.throwIfAny(manifests.flatMap(manifestErrors));
      const { content = '' } = manifests[0] ?? {};
      const note = parseManifest(reveal(content)).objects[0]?.fields.note;
      return content instanceof Secret ? new Secret(String(note)) : note;
    },
    codes: ofFile('MANIFEST_INVALID'),
  },
  waves: {
    file: 'waves.yml',
    head: 'waves:\n  - batch: 1\n',
    key: '    clusters',
    read: async (path) => (await readWaves(path)).waves[0]?.clusters,
    codes: ['YAML_SYNTAX', 'YAML_VALUE', 'FILE_UNREADABLE', 'FILE_UNREADABLE'],
    vault: 'refused',
  },
  registries: {
    file: 'registries.yaml',
    head: 'configs:\n  r:\n    auth:\n',
    key: '      username',
    read: async (path) => (await readRegistriesFile(path)).configs?.r?.auth?.username,
    codes: ofFile('REGISTRIES_FILE'),
    vault: 'refused',
  },
};

const ciphertext = 'ENC[AES256_GCM,data:hnLz,iv:gIzw,tag:3M5U,type:str]';
const laughs = Array.from({ length: 30 }, (_, at) => `&a${at + 1} [*a${at}, *a${at}]`).join(', ');

describe.each(Object.entries(kinds))('%s', (_name, kind) => {
  const { head, key, codes } = kind;
  const [yamlCode, amountCode, largeCode, binaryCode] = codes;
  const line = head.split('\n').length;
  const margin = /^ */.exec(key)?.[0] ?? '';
  const withValue = (value: string): string => `${head}${key}: ${value}\n`;
  const text = withValue('Café');

  function read(content: string | Buffer, change?: (path: string) => void): Promise<unknown> {
    const folder = emptyFolder();
    const path = put(folder, kind.file, content);
    change?.(path);
    return kind.read(path, folder);
  }

  async function errorOf(content: string | Buffer, change?: (path: string) => void): Promise<Problem> {
    const errors = await read(content, change).then(() => [], asFleetErrors);
    expect(errors.map(({ message }) => message)).toHaveLength(1);
    expect(errors[0]?.where?.file).toContain(kind.file);
    return errors[0] as Problem;
  }

  test.each([
    ['a byte order mark', `\ufeff${text}`],
    ['CR LF', text.replaceAll('\n', '\r\n')],
    ['CR', text.replaceAll('\n', '\r')],
    ['UTF-16', Buffer.from(`\ufeff${text}`, 'utf16le')],
    ['UTF-16 in big-endian order', Buffer.from(`\ufeff${text}`, 'utf16le').swap16()],
    ['a comment in ANSI', Buffer.concat([Buffer.from('# \xe9\n', 'latin1'), Buffer.from(text)])],
    ['ciphertext in a comment', `# ${ciphertext}\n${text}`],
  ])('is read with %s', async (_what, content) => {
    expect(await read(content)).toBe('Café');
  });

  test.each([
    ['"\u00a0a:\u00a0b"', '\u00a0a:\u00a0b'],
    [`|-\n${margin}  \u00a0a:\u00a0b`, '\u00a0a:\u00a0b'],
    ['a # \u00a0b:\u00a0', 'a'],
    [`long text\n${margin}  Note:\u00a0more words`, 'long text Note:\u00a0more words'],
    ['Note:\u00a0à 10\u00a0km – “ici”', 'Note:\u00a0à 10\u00a0km – “ici”'],
  ])('keeps the characters in %j', async (written, value) => {
    expect(await read(withValue(written))).toBe(value);
  });

  test.each([
    ['after the colon', `${head}${key}:\u00a0a\n${margin}b: c\n`, line],
    ['as indentation', `${head}${key}:\n${margin}\u00a0\u00a0tag: v2\n`, line + 1],
    ['after the colon of the only key', `${head}${key}:\n${margin}  tag:\u00a0v2\n`, line + 1],
    ['after a dash', `${head}${key}:\n${margin}  -\u00a0a\n`, line + 1],
    ['before a colon', withValue('{tag\u00a0: v2}'), line],
    ['after a comma', withValue('[a,\u00a0b]'), line],
    ['before a comment', withValue('v2\u00a0# the tag'), line],
    ['before a comment without a space', withValue('v2\u00a0#old'), line],
    ['after an anchor', withValue('&x\u00a01'), line],
  ])('names a no-break space %s', async (_where, content, row) => {
    expect(await errorOf(content)).toMatchObject({
      message: expect.stringContaining('a no-break space (U+00A0)'),
      fix: expect.stringContaining('Replace it with a regular space.'),
      where: { line: row },
    });
  });

  test.each([
    ['a typographic dash', `${head}${key}:\n${margin}  – a\n`, yamlCode],
    ['not saved as UTF-8', Buffer.from(text, 'latin1'), ''],
    ['a PDF document', '%PDF-1.7', binaryCode],
    ['encrypted by git-crypt', '\0GITCRYPT\0abc', binaryCode],
    ['nested more than 200 levels deep', withValue('['.repeat(1500) + ']'.repeat(1500)), yamlCode],
    ['nested more than 200 levels deep', withValue('['.repeat(100_000)), yamlCode],
    ['more than 2000000 values', withValue(`[&a0 x, ${laughs}]`), amountCode],
    [
      'more than 67108864 characters',
      withValue(`[&a ${'x'.repeat(100_000)}${', *a'.repeat(1000)}]`),
      amountCode,
    ],
    ['more than 1000000 keys and list items', withValue(`[${','.repeat(1_000_001)}]`), amountCode],
    ['no top-level sops block', withValue(ciphertext), 'SOPS_METADATA_MISSING'],
  ])('is refused: %s', async (message, content, code) => {
    expect(await errorOf(content)).toMatchObject({
      code: expect.stringContaining(code),
      message: expect.stringContaining(message),
    });
  });

  test.runIf(kind.file !== 'values.yaml')('is refused for its number of lines', async () => {
    expect(await errorOf(text + '#\n'.repeat(2_000_000))).toMatchObject({
      code: amountCode,
      message: expect.stringContaining('more than 2000000 lines'),
    });
  });

  test('is refused by its size before it is read', async () => {
    const error = await errorOf(text, (path) => truncateSync(path, 3 * 2 ** 30));
    expect(error).toMatchObject({
      code: largeCode,
      message: expect.stringMatching(/larger than|the limit is/),
    });
  });

  test(`is ${kind.vault} if ansible-vault has encrypted it`, async () => {
    const encrypted = Buffer.from(`\ufeff${encryptVault(text, password)}`, 'utf16le');
    if (kind.vault === 'refused') {
      expect(await errorOf(encrypted)).toMatchObject({ code: 'ENCRYPTION_UNSUPPORTED' });
      return;
    }
    const value = await read(encrypted);
    expect(withSecretsRevealed(value)).toBe('Café');
    expect(secretsIn(value)).toHaveLength(kind.vault === 'secret' ? 1 : 0);
  });

  test.each([
    ['dotenv', `a=${ciphertext}\nsops_mac=${ciphertext}\n`],
    ['INI', `[a]\nb = ${ciphertext}\n[sops]\nmac = ${ciphertext}\n`],
    ...(kind.runsSops ? [] : [['YAML', `a: ${ciphertext}\nsops:\n  mac: ${ciphertext}\n`]]),
  ])('is refused as a file of sops in %s', async (_format, content = '') => {
    expect(await errorOf(content)).toMatchObject({
      code: 'ENCRYPTION_UNSUPPORTED',
      message: expect.stringContaining('encrypted by sops'),
    });
  });

  test.runIf(/group_vars|values|app|vars\.yml|site/.test(kind.file))(
    'is not waited for as a FIFO',
    async () => {
      const error = await errorOf('', (path) => execFileSync('sh', ['-c', 'rm "$0"; mkfifo "$0"', path]));
      expect(error.message).toMatch(/not a (?:regular )?file/);
    },
  );
});

describe('YAML for Helm and Kubernetes', () => {
  test('has aliases inside of aliases', () => {
    expect(readGoYaml('a: &a 1\nb: &b [*a]\nc: *b\n').value).toEqual({ a: 1, b: [1], c: [1] });
  });

  test.each([
    ['a: *none', 'no anchor'],
    ['a: &a [*a]', 'no anchor'],
    ['a: !vault |\n  $ANSIBLE_VAULT;1.1;AES256\n', '!vault value is not decrypted'],
    ['tag: v2\u00a0', 'a no-break space'],
    ['tag: \u00a0v2', 'a no-break space'],
    ['replicas: 3 \u00a0', 'a no-break space'],
    ['tag: “v2”', 'a typographic quote'],
    ['ta\u200bg: v2', 'a zero-width space'],
    ['image:\n  tag：v2', 'a wide colon'],
  ])('refuses %j', (text, message) => {
    expect(readGoYaml(text).findings).toMatchObject([{ message: expect.stringContaining(message) }]);
  });
});

describe('ansible.cfg', () => {
  function read(content: string | Buffer): {
    readonly user?: string;
    readonly roles: number;
    readonly warnings: readonly string[];
  } {
    const folder = emptyFolder();
    const warnings: string[] = [];
    const env = { ANSIBLE_CONFIG: put(folder, 'ansible.cfg', content) };
    const config = readAnsibleConfig(env, folder, ({ code, message }) => warnings.push(`${code} ${message}`));
    const user = config.value({ variables: [], keys: ['defaults.remote_user'] })?.text;
    return { user, roles: searchPathsOf(config).roles.length, warnings };
  }

  test('is read in UTF-16, with any character in values and comments', () => {
    const text = '\ufeff[defaults]\r\n# a\u00a0b\r\nremote_user = a\u00a0b\r\n';
    expect(read(Buffer.from(text, 'utf16le'))).toMatchObject({ user: 'a\u00a0b', warnings: [] });
  });

  const many = (line: (at: number) => string): string =>
    Array.from({ length: 1000 }, (_, at) => line(at)).join('\n');
  test.each([
    ['larger than 1 MiB', `[defaults]\n${'# x\n'.repeat(300_000)}`],
    ['a no-break space', '[defaults]\nforks = 5\n\u00a0remote_user = a\n'],
    ['a zero-width space', '[defaults]\nremote_user\u200b = a\n'],
    ['a wide equals sign', '[defaults]\nremote_user ＝ a\n'],
    ['encrypted by sops', `[defaults]\nremote_user = ${ciphertext}\n[sops]\nmac = ${ciphertext}\n`],
    ['no top-level sops block', `[defaults]\nremote_user = ${ciphertext}\n`],
    ['encrypted by ansible-vault', encryptVault('[defaults]\n', password)],
    ['inherit more than', `[DEFAULT]\n${many((at) => `k${at}=1`)}\n${many((at) => `[s${at}]`)}`],
  ])('is named: %s', (message, content) => {
    const warnings = [expect.stringMatching(new RegExp(`^ANSIBLE_CFG_INVALID .*${message}`))];
    expect(read(content)).toMatchObject({ user: undefined, warnings });
  });

  test('keeps only the existing directories of a long roles_path', () => {
    const paths = Array.from({ length: 50_000 }, (_, at) => `r${at}`);
    expect(read(`[defaults]\nroles_path = ${paths.join(':')}:.\n`).roles).toBe(1);
  });
});

test.each(['roles: [example.ntp]', 'roles: [example.infra.ntp]', 'import_playbook: example.infra.site'])(
  'a requirements.yml that is not YAML is named for %s',
  (line) => {
    const cwd = emptyFolder();
    put(cwd, 'requirements.yml', 'roles:\n\t- example.ntp\n');
    put(cwd, 'site.yml', line.startsWith('roles') ? `- hosts: all\n  ${line}\n` : `- ${line}\n`);
    const { err } = fleet(['play', 'site.yml', '--syntax-check'], { cwd });
    expect(err.replace(/\s+/g, ' ')).toMatch(/requirements\.yml:2:1: not YAML.*Indent with spaces/);
  },
);

describe('symlinks to directories', () => {
  test('each directory of variables is read once', () => {
    const cwd = emptyFolder();
    for (const [at, directory] of ['vars', 'group_vars/all', 'roles/r/defaults/main'].entries()) {
      put(cwd, `${directory}/a.yml`, `v${at}: ${at}\n`);
      put(cwd, `${directory}/.sops.yaml`, 'creation_rules: []\n');
      for (const name of ['l', 'm']) symlinkSync('.', join(cwd, directory, name));
    }
    const tasks = [
      { include_vars: { dir: 'vars' }, register: 'read' },
      { assert: { that: ['[v0, v1, v2] == [0, 1, 2]', 'read.ansible_included_var_files | length == 1'] } },
    ];
    put(cwd, 'site.yml', JSON.stringify([{ hosts: 'h', gather_facts: false, roles: ['r'], tasks }]));
    put(cwd, 'hosts', 'h ansible_connection=local\n');
    expect(
      fleet(['play', 'site.yml', '-i', 'hosts'], { cwd, within: 'exec timeout -s KILL 100 "$@"' }),
    ).toMatchObject({ code: 0 });
  });

  test('a chart or a directory to copy in which they multiply is refused', async () => {
    const root = emptyFolder();
    for (let at = 0; at <= 30; at += 1) mkdirSync(join(root, `d${at}`));
    for (let at = 0; at < 30; at += 1)
      for (const name of ['l', 'm']) symlinkSync(`../d${at + 1}`, join(root, `d${at}`, name));
    await expect(controlFile(root, [], undefined).read()).rejects.toThrow('on more than 100 paths');
  });
});
