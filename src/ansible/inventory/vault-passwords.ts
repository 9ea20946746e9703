import { resolve } from 'node:path';
import { expandHome } from '../../core/local-system.ts';
import { kept, oncePer } from '../../core/once-per.ts';
import { Secret } from '../../core/secrets/secret.ts';
import { decodeText, decodeUtf8, NotText } from '../../core/user-text.ts';
import {
  vaultPasswordFileAbsent,
  vaultPasswordFileEmpty,
  vaultProgramNotExecutable,
  vaultProgramWithoutOutput,
  vaultPromptWithoutTerminal,
} from './error-codes.ts';
import type { Findings } from './findings.ts';
import type { InventoryFiles } from './inventory-files.ts';
import type { VaultPassword } from './vault.ts';

/** Asks on the terminal for the password of a vault id. */
export type AskPassword = (id: string) => Promise<string>;

export interface VaultPasswordSources {
  /** `id@source` or just a source. */
  readonly ids: readonly string[];
  readonly files: readonly string[];
  readonly askAlways: boolean;
  readonly ask?: AskPassword;
  readonly env: NodeJS.ProcessEnv;
  /** The base directory for relative paths. */
  readonly cwd?: string;
  readonly inputs: InventoryFiles;
  readonly findings: Findings;
}

/**
 * The vault passwords of a run, as Ansible finds them: `--vault-id`, `--vault-password-file`, `--ask-vault-pass`,
 * ANSIBLE_VAULT_IDENTITY_LIST and ANSIBLE_VAULT_PASSWORD_FILE. A password file that is a program is run.
 */
export async function vaultPasswords(sources: VaultPasswordSources): Promise<readonly VaultPassword[]> {
  const { env, files, ids, askAlways } = sources;
  const list = (env.ANSIBLE_VAULT_IDENTITY_LIST ?? '').split(',').filter((entry) => entry.trim() !== '');
  const file = env.ANSIBLE_VAULT_PASSWORD_FILE || undefined;
  const byDefault = [
    ...(files.length === 0 && file !== undefined ? [file] : files),
    ...(askAlways ? ['prompt'] : []),
  ];
  const requested = [
    ...[...list, ...ids].map((entry) => splitId(entry.trim())),
    ...byDefault.map((source) => ({ id: 'default', source })),
  ];
  const passwords: VaultPassword[] = [];
  for (const { id, source } of requested) {
    const forms = await sources.findings.gatherFrom(readPassword(id, source, sources));
    for (const form of forms ?? []) passwords.push({ id, password: new Secret(form) });
  }
  return passwords;
}

/** Caches the output of password programs. Many prompt the user, who must not be asked once per inventory and playbook. */
const outputsOf = oncePer((_inputs: InventoryFiles) => new Map<string, Promise<string>>());

function splitId(entry: string): { id: string; source: string } {
  const at = entry.indexOf('@');
  return at < 0 ? { id: 'default', source: entry } : { id: entry.slice(0, at), source: entry.slice(at + 1) };
}

/** The candidate passwords from one source. */
async function readPassword(
  id: string,
  source: string,
  { ask, cwd = process.cwd(), inputs, findings }: VaultPasswordSources,
): Promise<readonly string[] | undefined> {
  if (source === 'prompt' || source === 'prompt_ask_vault_pass') {
    if (ask !== undefined) return formsOf(Buffer.from(await ask(id)));
    return findings.error(vaultPromptWithoutTerminal({ id }));
  }
  const path = resolve(cwd, expandHome(source));
  if ((await inputs.kind(path)) === 'missing') return findings.error(vaultPasswordFileAbsent({ source }));
  if (await inputs.isProgram(path)) {
    const isClient = /-client(?:\.\w+)?$/.test(source);
    const args = isClient ? ['--vault-id', id] : [];
    const output = await kept(outputsOf(inputs), [path, ...args].join('\0'), () =>
      inputs.run(path, args, 'the vault password program'),
    );
    if (output.trim() === '') return findings.error(vaultProgramWithoutOutput({ source }));
    // Ansible keeps the blanks that a program prints.
    return [...new Set([output.replace(/^[\r\n]+|[\r\n]+$/g, ''), output.trim()])];
  }
  const forms = formsOf(await inputs.read(path));
  const [password = ''] = forms;
  if (password === '') return findings.error(vaultPasswordFileEmpty({ source }));
  if (/^#! ?\/.*\n/.test(password)) return findings.error(vaultProgramNotExecutable({ source }));
  return forms;
}

/**
 * The password in a file, trimmed. Editors may add a byte order mark or save UTF-16. Ansible uses the raw bytes, so these are
 * the next candidate, in case it encrypted with them.
 */
function formsOf(bytes: Uint8Array): readonly string[] {
  const asAnsible = decodeUtf8(bytes).replace(/^[ \t-\r]+|[ \t-\r]+$/g, '');
  const decoded = textIn(bytes)?.replace(/^[ \t-\r]+|[ \t-\r\x1a]+$/g, '');
  return [...new Set([decoded ?? asAnsible, asAnsible, (decoded ?? asAnsible).trim()])];
}

/** `undefined` for binary data, which is a valid password too. */
function textIn(bytes: Uint8Array): string | undefined {
  try {
    return decodeText(bytes);
  } catch (error) {
    if (error instanceof NotText) return undefined;
    throw error;
  }
}
