import { touchesOfPath } from '../../ansible/facts/file.ts';
import { sudoPath, sudoPathFile } from '../../ansible/facts/sudo-path.ts';
import { argumentsOf, choice } from '../../ansible/steps/arguments.ts';
import { fileTargetQueries, planFileWrite } from '../../ansible/steps/file-write.ts';
import { ask } from '../../engine/fact.ts';
import { change, refuse, unchanged } from '../../engine/step.ts';
import { k3sStep } from '../node-view/k3s-step.ts';

const args = argumentsOf([], {
  state: choice(
    ['present', 'absent'],
    "present (the default): adds /usr/local/bin to secure_path; absent: fleet's file is removed.",
  ),
});

const folder = '/usr/local/bin';
const restorePath = "restore sudo's path";

/** In the RHEL family sudo's path lacks /usr/local/bin, which contains k3s and kubectl. */
export const k3sSudoPathStep = k3sStep({
  name: 'k3s_sudo_path',
  nodeEffect: 'live',
  summary:
    'sudo finds commands in /usr/local/bin. fleet writes this to a separate sudoers file, checked by visudo.',
  does: ({ state }) => (state === 'absent' ? restorePath : `add ${folder} to sudo's path`),
  args,
  examples: ['- k3s_sudo_path:\n'],
  look: () => ({ path: ask(sudoPath), ...fileTargetQueries(sudoPathFile) }),
  plan(observed, args) {
    const { folders, includesSudoersDirectory, isSetLater, exceptions } = observed.path;
    const isNeeded =
      args.state !== 'absent' && folders !== undefined && !folders.includes(folder) && !isSetLater;
    if (!isNeeded) {
      if (observed.file.self === undefined)
        return unchanged(
          folders === undefined
            ? 'sudo keeps the PATH of the user'
            : isSetLater
              ? `sudo's path is set after fleet's file`
              : `sudo's path needs no change`,
        );
      return change(
        'the path that fleet wrote for sudo is no longer needed',
        [{ kind: 'remove', path: sudoPathFile, danger: 'none' }],
        {
          does: [restorePath],
          diff: [{ subject: sudoPathFile, before: observed.content.text, after: undefined }],
          touches: touchesOfPath(sudoPathFile),
        },
      );
    }
    if (!includesSudoersDirectory) {
      return refuse(
        `sudo's secure_path lacks ${folder}, and /etc/sudoers does not include /etc/sudoers.d`,
        `Add ${folder} to secure_path in /etc/sudoers with visudo.`,
      );
    }
    const path = [...folders, folder].join(':');
    const settings = [
      `Defaults secure_path = ${/^[\w/:.-]+$/.test(path) ? path : `"${path}"`}`,
      ...exceptions,
    ];
    const plan = planFileWrite(observed, {
      path: sudoPathFile,
      content: `# Written by fleet: k3s and kubectl are in ${folder}.\n${settings.join('\n')}\n`,
      mode: '0440',
      owner: 'root',
      group: 'root',
      validate: 'visudo -cf %s',
    });
    return plan.verdict === 'change' && observed.file.self !== undefined
      ? { ...plan, does: [`update ${sudoPathFile}`] }
      : plan;
  },
});
