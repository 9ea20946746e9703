/** The built-in steps for packages and their repositories. */
export { aptStep } from '../../ansible/steps/apt.ts';
export { apkStep, pacmanStep, zypperStep } from '../../ansible/steps/community-packages.ts';
export { packageStep } from '../../ansible/steps/package.ts';
export { packageFactsStep } from '../../ansible/steps/package-facts.ts';
export { packageListsStep } from '../../ansible/steps/package-lists.ts';
export { dnfStep, yumStep } from '../../ansible/steps/rpm.ts';
