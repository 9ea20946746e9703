import { readFile } from 'node:fs/promises';
import { sha256Of } from '../../ansible/facts/file.ts';
import { FleetError } from '../../core/errors.ts';
import { runnableText } from '../../core/user-text.ts';
import type { ControlFact } from '../../engine/fact.ts';
import { fetchText } from '../../engine/http/download.ts';
import { plainTextOf } from '../rules/local-text.ts';

/** Larger than any install script so far, and small enough to send within a shell script. */
const largestBytes = 1024 * 1024;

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
        ? await fetchText(source.from)
        : runnableText(await readScript(source.from));
      return checkedInstallScript(text, source);
    },
  };
}

async function readScript(path: string): Promise<string> {
  const bytes = await readFile(path).catch((cause) => {
    throw new FleetError({
      code: 'FILE_UNREADABLE',
      message: `cannot read the k3s install script ${path}`,
      where: { file: path },
      fix: 'Save https://get.k3s.io there, or correct k3s_install_script.',
      cause,
    });
  });
  return plainTextOf(bytes, path);
}

/** @throws FleetError INSTALL_SCRIPT_WRONG */
export function checkedInstallScript(text: string, source: InstallScriptSource): string {
  const sum = sha256Of(text);
  const problem =
    text.length > largestBytes
      ? `it is larger than ${largestBytes} bytes`
      : !/^#!\s*\/.*\bsh\b/.test(text) || !text.includes('INSTALL_K3S_')
        ? 'it is not the k3s install script'
        : source.sha256 !== undefined && source.sha256 !== sum
          ? `its sha256 is ${sum}, not ${source.sha256}`
          : undefined;
  if (problem === undefined) return text;
  throw new FleetError({
    code: 'INSTALL_SCRIPT_WRONG',
    message: `${source.from} cannot be used: ${problem}`,
    fix: 'The script was not run. Check k3s_install_script, k3s_install_url and k3s_install_sha256.',
  });
}
