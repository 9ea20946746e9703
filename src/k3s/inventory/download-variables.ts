import {
  dictOf,
  flagOr,
  number,
  oneOf,
  scalar,
  seconds,
  text,
  trimmed,
} from '../../ansible/inventory/variable-kinds.ts';
import { exampleMinor } from '../rules/example-version.ts';
import { officialInstallUrl } from '../rules/paths.ts';
import { uploadRateInvalid } from './error-codes.ts';
import { variableProblem } from './variable-problem.ts';

/** Where k3s, its images and its packages come from, and how they reach the nodes. */
export const downloadVariables = {
  extra_install_envs: dictOf(scalar)({
    scope: 'node',
    default: {},
    description: 'Environment variables for the install script of k3s.',
    example: { INSTALL_K3S_SKIP_SELINUX_RPM: 'true' },
  }),
  airgap_dir: text({
    scope: 'node',
    description:
      'A local directory with k3s, its images and the install script. With it, nothing is downloaded.',
    example: './airgap',
  }),
  airgap_spread: flagOr(['auto'])({
    scope: 'node',
    read: (values, name) => (values.wordOrFlag(name, ['auto']) === false ? 'off' : 'auto'),
    default: 'auto',
    description:
      'Whether nodes pass large files on to each other. `auto`: with three or more nodes, files of airgap_dir of 16 MiB or more are sent once and passed from node to node, and so is k3s after a slow upload (see `binary_source`). `false`: this machine sends the files to every node.',
  }),
  uploads: number({
    scope: 'node',
    minimum: 1,
    default: 8,
    description: 'The number of nodes that this machine sends large files to at the same time.',
  }),
  upload_rate: text({
    scope: 'node',
    read(values, name) {
      const value = trimmed(values, name);
      if (value === undefined || value === '') return undefined;
      const [, amount, unit = ''] = /^(\d+(?:\.\d+)?)\s*([kKmMgG]?)(?:B(?:\/s)?)?$/.exec(value) ?? [];
      const rate = Number(amount) * 1000 ** ['', 'k', 'm', 'g'].indexOf(unit.toLowerCase());
      if (rate >= 1) return rate;
      throw variableProblem(values.host, name, uploadRateInvalid({ value }));
    },
    description:
      'The limit for sending files to all nodes together, in bytes per second; `k`, `M` and `G` stand for thousands, millions and billions.',
    example: '10M',
  }),
  artifact_url: text({
    scope: 'node',
    default: 'https://github.com/k3s-io/k3s/releases/download',
    description:
      'The URL that k3s releases are downloaded from. A mirror needs the same directory layout as the release page.',
    example: 'https://mirror.example.org/k3s',
  }),
  channels_url: text({
    scope: 'control',
    default: 'https://update.k3s.io/v1-release/channels',
    description: `The URL of the channel server, which resolves a channel or minor version (\`stable\`, \`${exampleMinor}\`) to a k3s version.`,
  }),
  binary_source: oneOf(['auto', 'control', 'node'])({
    scope: 'node',
    default: 'auto',
    description:
      'How k3s reaches the nodes. `control`: this machine downloads it and sends it to every node. `node`: every node downloads it. `auto`: as `control`, but if the upload is slow, one node tries to download k3s, and the nodes pass it on.',
  }),
  k3s_install_script: text({
    scope: 'node',
    description: "A file on this machine to use as k3s' install script instead of downloading it.",
    example: './install.sh',
  }),
  k3s_install_url: text({
    scope: 'node',
    default: officialInstallUrl,
    description: "The URL that k3s' install script is downloaded from.",
  }),
  k3s_install_sha256: text({
    scope: 'node',
    read: (values, name) => trimmed(values, name)?.toLowerCase(),
    description: 'The sha256 that the install script must have.',
  }),
  download_timeout: seconds({
    scope: 'node',
    minimum: 1,
    default: 1800,
    description: 'How many seconds a node may take to download k3s, with `binary_source: node`.',
  }),
  selinux_repo_url: text({
    scope: 'node',
    setting: false,
    description:
      "The package repository for k3s' SELinux policy, used on hosts with SELinux. Default: Rancher's repository for the system.",
    example: 'https://mirror.example.org/k3s/el9',
  }),
  selinux_repo_key: text({
    scope: 'node',
    setting: false,
    description: "The public key for the packages of selinux_repo_url. Default: Rancher's key.",
    example: 'https://mirror.example.org/k3s/public.key',
  }),
};
