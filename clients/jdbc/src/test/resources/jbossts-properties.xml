<?xml version="1.0" encoding="UTF-8"?>
<!-- Narayana in the tests keeps its log in the build's folder, and opens no port. -->
<properties>
  <entry key="CoreEnvironmentBean.nodeIdentifier">test</entry>
  <entry key="CoreEnvironmentBean.processImplementationClassName">com.arjuna.ats.internal.arjuna.utils.UuidProcessId</entry>
  <entry key="CoordinatorEnvironmentBean.transactionStatusManagerEnable">false</entry>
  <entry key="ObjectStoreEnvironmentBean.objectStoreDir">target/narayana</entry>
</properties>
