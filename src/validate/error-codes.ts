import { symlinkOutside, vaultPasswordMissing } from '../ansible/inventory/error-codes.ts';
import { declareError } from '../core/declare-error.ts';
import { fileUnreadable } from '../core/error-codes.ts';
import { archiveDefective } from '../k3s/airgap/error-codes.ts';

/** A path on the control node, as a variable of the inventory names it. */
interface NamedPath {
  readonly variable: string;
  readonly path: string;
}

export const localFileAbsent = declareError('FILE_ABSENT', {
  explanation:
    'A variable names a file or directory that does not exist on this machine. It is only a warning, because SSH keys, CAs and air-gap bundles are usually not committed.',
  message: ({ variable, path }: NamedPath) => `"${variable}": ${path} does not exist on this machine`,
  fix: ({ variable }) => {
    if (variable === 'airgap_dir')
      return 'Correct the path, or download the bundle before a run: fleet airgap pull';
    return variable === 'ca_dir'
      ? 'Correct the path, unless its keys are kept out of the repository.'
      : 'Correct the path, unless fleet runs on another machine.';
  },
  example: { variable: 'ansible_ssh_private_key_file', path: '~/.ssh/lab' },
});

export const environmentUnset = declareError('ENV_UNSET', {
  explanation:
    "A variable reads an environment variable that is not set, so `lookup('env', …)` gives an empty string. It is only a warning, because a run may have another environment.",
  message: ({ variable, name }: { variable: string; name: string }) =>
    `"${variable}" reads the environment variable ${name}, which is not set`,
  fix: ({ name }) => `Set ${name}. If it is optional, write lookup('env', '${name}', default='').`,
  example: { variable: 'api_vip', name: 'API_VIP' },
});

export const localFileOutside = symlinkOutside.variant({
  message: ({ variable, path }: NamedPath) =>
    `"${variable}": ${path} is outside the project and was not read`,
  fix: 'Move the file into the project, or run `fleet validate` without --no-programs if you trust the inventory.',
  example: { variable: 'extra_manifests', path: '/srv/manifests/shop.yaml' },
});

export const localFileUnreadable = fileUnreadable.variant({
  message: ({ variable, path, reason }: NamedPath & { reason: string }) =>
    `"${variable}": cannot read ${path}: ${reason}`,
  fix: 'Check the path and its permissions.',
  example: { variable: 'airgap_dir', path: 'airgap', reason: 'permission denied' },
});

/** `problem` is from the checks that a run applies to an archive. */
export const airgapArchiveRefused = archiveDefective.variant({
  message: ({
    file,
    directory,
    problem,
  }: {
    file: string;
    directory: string;
    problem: { because: string; fix: string };
  }) => `${file} in airgap_dir ${directory}: ${problem.because}`,
  fix: ({ problem }) => problem.fix,
  example: {
    file: 'images.tar.xz',
    directory: 'airgap',
    problem: {
      because: 'k3s cannot import it: it reads .tar, and .tar compressed by zstd, gzip, bzip2 or lz4',
      fix: 'Unpack the archive on this machine to a .tar file.',
    },
  },
});

export const airgapFileRefused = declareError('AIRGAP_FILE', {
  explanation:
    'A run would refuse a file in airgap_dir: it is damaged, does not match its checksum, or is for another architecture or version.',
  message: ({ directory, reason }: { directory: string; reason: string }) =>
    `in airgap_dir ${directory}, ${reason}`,
  fix: 'Download the file again, or move it out of airgap_dir.',
  example: { directory: 'airgap', reason: 'k3s-arm64 is not an executable' },
});

export const encryptedContentNotChecked = vaultPasswordMissing.variant({
  message: 'encrypted content was not checked, because no vault password was given',
  fix: 'To check it too, give --vault-password-file FILE, --vault-id ID@FILE or --ask-vault-pass.',
});

/** `cause` is the warning about the first file that was not read. */
export const nothingChecked = declareError('NOTHING_CHECKED', {
  explanation:
    'All hosts of the inventory are in files that --no-programs keeps from being read. Validate it where its programs may run and its vault can be opened.',
  message: ({ sources, cause }: { sources: readonly string[]; cause: { message: string; fix?: string } }) =>
    `no host of ${sources.join(', ')} was read, so nothing was checked: ${cause.message}`,
  fix: ({ cause }) => cause.fix ?? '',
  example: {
    sources: ['inventory.py'],
    cause: {
      message: 'the inventory program inventory.py is not run',
      fix: 'To check its output, run `fleet validate` without --no-programs where you trust it.',
    },
  },
});
