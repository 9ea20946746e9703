/**
 * Words that nodes print all the time. A password that equals one is indistinguishable from the word, and masking the word everywhere
 * would make the output useless and reveal the password.
 */
export const commonWords: ReadonlySet<string> = new Set(
  `able about access account action active added address admin administrator after agent alive alpine already
and another apply apps arch archive arguments auto back backup bash been before begin beta binary block boot both build built busy bytes
cache call cannot catalog cause centos change changed check child class clean clear client close closed cloud cluster code command common
config configuration connect connected connection container containers content control copy core could count create created current daemon
data database date debian debug default delete deleted deny denied desktop detail details device disable disabled disk docker does done down
download driver empty enable enabled ended entry environment error errors etcd event every exec exist exists exit exited expected extra fail
failed failure false fatal fedora file files find finished first flag folder force format found free from full function generated good group
guest have head health healthy hello help here home host hostname hosts http https image images inactive index info information init input
install installed interface internal into invalid issue item items jobs json just keep kernel kill killed kube kubelet kubernetes label last
latest layer leader level libs like line lines link linux list listen load loaded local localhost lock logs login main make manager manifest
many master memory message metadata method missing mode module more most mount mounted move name names namespace need network never next nginx
node nodes none normal note nothing null object only open opened operation operator option options oracle other output over owner package
packages page part partition passed path pending permission play plugin pods policy pool port ports postgres power prod production profile
program project proxy pull push python queue rancher read ready reason reboot received redhat refused registry release reload remote remove
removed replica report request required reset resource response restart restarted result return role rolling root route rule rules running
runtime same save saved scheduled script search second section secure security seen send sent server servers service services session setting
settings setup shell should show shut signal since size skip skipped sleep socket some source space spec stable staging start started starting
state status step still stop stopped storage store success successful successfully sudo suse sync system systemd table target task temp terminated
test tests text that them then there these they this those thread time timeout total true type ubuntu unable unit unknown unreachable until
update updated upgrade used user username users using vagrant valid value values version very volume wait waiting want warn warning were what
when where which while will with within without work worker working write written wrong yaml year your zone`.split(
    /\s+/,
  ),
);
