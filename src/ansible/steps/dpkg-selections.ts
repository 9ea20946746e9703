import { sh } from '../../core/shell.ts';
import { dangerSubject } from '../../engine/danger.ts';
import { ask, type Fact } from '../../engine/fact.ts';
import { change, defineStep, refuse, unchanged } from '../../engine/step.ts';
import { argumentsOf, choice, text } from './arguments.ts';
import { waitForPackageLockScript } from './package-scripts.ts';
import { runToEnd } from './run-action.ts';

const args = argumentsOf(['name', 'selection'], {
  name: text('The package.'),
  selection: choice(['install', 'hold', 'deinstall', 'purge'], '`hold` keeps apt from changing the package.'),
});

/** `undefined` if dpkg does not know the package. Source: `dpkg --get-selections`. */
function selectionOf(name: string): Fact<string | undefined> {
  return {
    key: `package:selection ${name}`,
    sh: sh`dpkg --get-selections -- ${name} 2>/dev/null; true`,
    parse: ({ stdout }) => stdout.split(/\s+/)[1],
  };
}

export const dpkgSelectionsStep = defineStep({
  name: 'dpkg_selections',
  summary: 'Sets the selection of a Debian package, for instance to hold its version.',
  args,
  examples: ['- dpkg_selections: name=open-iscsi selection=hold'],
  look: ({ name }) => ({ before: ask(selectionOf(name)) }),
  plan({ before }, { name, selection }) {
    if (before === undefined) return refuse(`dpkg does not know the package ${name}`, 'Install it first.');
    const result = { before, after: selection };
    if (before === selection) return unchanged(`the selection of ${name} is ${selection}`, result);
    const script = sh`${waitForPackageLockScript}\nprintf '%s %s\\n' ${name} ${selection} | dpkg --set-selections`;
    return change(
      `the selection of ${name} is ${before}`,
      [runToEnd(`select ${selection} for ${name}`, script, dangerSubject('dpkg-selection', name, selection))],
      {
        after: { before: selection },
        touches: ['package:pending*', 'package:system-upgrades'],
        diff: [{ subject: `selection of ${name}`, before, after: selection }],
        result: () => result,
      },
    );
  },
});
