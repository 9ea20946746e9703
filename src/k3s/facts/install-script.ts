import { readFile } from 'node:fs/promises';
import { sha256Of } from '../../ansible/facts/file.ts';
import { FleetError } from '../../core/errors.ts';
import { runnableText } from '../../core/user-text.ts';
import type { ControlFact } from '../../engine/fact.ts';
import { fetchText } from '../../engine/http/download.ts';
import { plainTextOf } from '../rules/local-text.ts';
import {
  installScriptChecksumDiffers,
  installScriptTooLarge,
  installScriptUnreadable,
  notInstallScript,
} from './error-codes.ts';

/** Larger than any install script so far, and small enough to send within a shell script. */
const largestBytes = 1024 * 1024;

/** The advice if the install script cannot be fetched. */
export const installScriptAlternative =
  'Or set k3s_install_script to a local copy of the script, or airgap_dir to a folder.';

/** The source of the official install script, and its sha256 if the inventory has one. */
export interface InstallScriptSource {
  /** A path on the control node, or an https URL. */
  readonly from: string;
  readonly sha256?: string;
}

/**
 * Reads or downloads the official install script, once per run, and checks its size, form and sha256.
 */
export function installScript(source: InstallScriptSource): ControlFact<string> {
  return {
    key: `k3s:install-script:${source.from}`,
    lasts: /^https?:/.test(source.from) ? 'run' : 'until-local-action',
    read: async () => {
      const text = /^https?:/.test(source.from)
        ? await fetchText(source.from, { fix: installScriptAlternative })
        : runnableText(await readScript(source.from));
      return checkedInstallScript(text, source);
    },
  };
}

async function readScript(path: string): Promise<string> {
  const bytes = await readFile(path).catch((cause) => {
    throw new FleetError({ ...installScriptUnreadable({ path }), where: { file: path }, cause });
  });
  return plainTextOf(bytes, path);
}

/** @throws FleetError INSTALL_SCRIPT_WRONG */
export function checkedInstallScript(
  text: string,
  { from: source, sha256: expected }: InstallScriptSource,
): string {
  if (text.length > largestBytes) throw new FleetError(installScriptTooLarge({ source, largestBytes }));
  if (!/^#!\s*\/.*\bsh\b/.test(text) || !text.includes('INSTALL_K3S_'))
    throw new FleetError(notInstallScript({ source }));
  const actual = sha256Of(text);
  if (expected !== undefined && expected !== actual)
    throw new FleetError(installScriptChecksumDiffers({ source, actual, expected }));
  return text;
}
