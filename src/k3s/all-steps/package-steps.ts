/** The built-in steps for packages and their repositories. */

export { alternativesStep } from '../../ansible/steps/alternatives.ts';
export { aptStep } from '../../ansible/steps/apt.ts';
export { aptKeyStep } from '../../ansible/steps/apt-key.ts';
export { aptRepositoryStep } from '../../ansible/steps/apt-repository.ts';
export { apkStep, pacmanStep, zypperStep } from '../../ansible/steps/community-packages.ts';
export { deb822RepositoryStep } from '../../ansible/steps/deb822-repository.ts';
export { debconfStep } from '../../ansible/steps/debconf.ts';
export { dpkgSelectionsStep } from '../../ansible/steps/dpkg-selections.ts';
export { localeGenStep } from '../../ansible/steps/locale-gen.ts';
export { packageStep } from '../../ansible/steps/package.ts';
export { packageFactsStep } from '../../ansible/steps/package-facts.ts';
export { packageListsStep } from '../../ansible/steps/package-lists.ts';
export { pipStep } from '../../ansible/steps/pip.ts';
export { dnfStep, yumStep } from '../../ansible/steps/rpm.ts';
export { rpmKeyStep } from '../../ansible/steps/rpm-key.ts';
export { yumRepositoryStep } from '../../ansible/steps/yum-repository.ts';
export { zypperRepositoryStep } from '../../ansible/steps/zypper-repository.ts';
