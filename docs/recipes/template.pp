# Renders server.properties, and restarts the node in its turn. See ../templates.md.
class kafka_node (
  Pattern[/\A(broker|controller)\/\d+\z/] $member,
  Enum['zookeeper', 'brokers-in-migration', 'brokers-migrated', 'quorum-provisioned', 'finalized'] $phase,
  String $voters,
  String $zookeeper,
  String $other_lines,
  String $properties = '/etc/kafka/server.properties',
  String $restart = 'systemctl restart kafka',
  String $recipes = '/usr/share/kraft-check',
) {
  [$role, $id] = $member.split('/')

  # The lines that depend on the phase. kraft-check plan prints those that your cluster needs in addition.
  $template = @(END)
    <% if $phase in ['zookeeper', 'brokers-in-migration'] { -%>
    broker.id=<%= $id %>
    <% } else { -%>
    node.id=<%= $id %>
    process.roles=<%= $role %>
    <% } -%>
    <% if $phase != 'zookeeper' { -%>
    controller.listener.names=CONTROLLER
    controller.quorum.voters=<%= $voters %>
    <% } -%>
    <% if $phase in ['quorum-provisioned', 'brokers-in-migration'] { -%>
    zookeeper.metadata.migration.enable=true
    <% } -%>
    <% unless $phase in ['brokers-migrated', 'finalized'] { -%>
    zookeeper.connect=<%= $zookeeper %>
    <% } -%>
    listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
    <%= $other_lines %>
    | END

  # The file notifies no service, because the agents of several hosts can change their files at the same time.
  file { $properties:
    content      => inline_epp($template),
    show_diff    => false,
    validate_cmd => "${recipes}/check-file.sh ${phase} ${member} %",
  }

  unless $phase in ['zookeeper', 'quorum-provisioned'] {
    exec { 'restart Kafka in its turn':
      command  => "${restart} && kraft-check stage ${phase} ${member} --wait",
      onlyif   => "kraft-check gate ${phase} ${member} --server-properties ${properties}",
      provider => shell,
      timeout  => 1800,
      require  => File[$properties],
    }
  }
}
