"""The example cluster of docs/operate/deploy.md, on which the operating procedures are tested."""

import manual

DEPLOY = "docs/operate/deploy.md"

# The log holds exactly the records written at deployment, and accepts another one.
CHECK_LOG = "vlog --log orders read | diff - <(seq 100)\nvlog --log orders append more"

# Nodes export the metrics of consumers only once they have seen one.
ADD_CONSUMER = """vlog --log orders consume mail --from tail --until-tail -- true
until curl -sf http://127.0.0.1:7481/metrics | grep '^vlog_consumer_cursor' > /dev/null; do sleep 0.5; done"""

# The same holds for archives.
ADD_ARCHIVE = "{\n" + manual.script("docs/operate/archive.md", "Configure a store") + """} > /dev/null 2>&1
until vlog --log orders archive on cold > /dev/null; do sleep 0.2; done
until curl -sf http://127.0.0.1:7481/metrics | grep '^vlog_archive_lag' > /dev/null; do sleep 0.2; done"""


class TestCase(manual.TestCase):
    def on_cluster(self, *steps: str, tls: bool = True) -> str:
        """Deploys the cluster, runs the steps in the same shell, and returns their output."""
        initialize = "Initialize with TLS" if tls else "Initialize without TLS"
        deploy = manual.script(DEPLOY, "Configure the nodes", initialize, "Start the nodes")
        self.environment["USER"] = "tester"
        output = self.shell("\n".join([deploy, "echo DEPLOYED", *steps]))
        return output.partition("DEPLOYED\n")[2]

    def text_of(self, name: str) -> str:
        return (self.folder / name).read_text(encoding="utf-8")
